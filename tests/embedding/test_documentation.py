import subprocess

from conftest import ROOT


def test_the_readme_has_the_example_of_the_front_page(application):
    assert application.main in (ROOT / "README.md").read_text()


def test_the_example_runs_and_follows_changes_to_its_modules(application):
    def run():
        application.cargo("build", "--release")
        return int(subprocess.check_output(application.binaries / "counter", cwd=application.folder))

    assert [run(), run()] == [2, 4]
    source = (application.folder / "counter.pasc").read_text()
    application.write("counter.pasc", 'use "rules/bonus.pasc"\n' + source.replace("+= m.by", "+= m.by + bonus.extra()"))
    application.write("rules/bonus.pasc", "fn extra() -> int { 10 }\n")
    assert run() == 16
    application.write("rules/bonus.pasc", "\nfn extra() -> int { ten }\n")
    assert "rules/bonus.pasc:2:21" in application.cargo("build", "--release", succeeds=False)
