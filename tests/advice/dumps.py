"""Lines that an error offers to add to a dump or a program. Each error must also say when its line would be wrong."""

import json

from harness import serving
from harness.served import deploy, service
from steps import NOTES, back_up, check, named, notebook, pasc, restore, restore_all, says

REVERSED = "migration 1 reverse { notes = notes.reversed() }\n"


def write(member, *lines):
    file = member.directory / "written.jsonl"
    file.write_text("".join(f"{line}\n" for line in lines))
    return file


def note(text):
    return json.dumps({"variable": "notes", "element": text})


def missing_header():
    with serving(service(NOTES + 'on start { notes.push("started") }\n' + REVERSED, 1)) as members:
        (member,) = members
        member.stop()
        data = note("one"), note("two")
        message = restore(member, write(member, *data), "--replace", succeeds=False)
        first, last = named(message, "add the first line (.*?) and the last"), named(message, r"the last line (.*?)\. That")
        says(message, "wrong if the data is from before `migration 1 reverse`, which would never convert it")
        restore_all(members, write(member, first, *data, last))
        check(members, "one", "two")

        header = json.loads(first)
        del header[named(message, "`on start` has to run on this data, in which case leave `(.*?)` out")]
        restore_all(members, write(member, json.dumps(header), *data, last))
        check(members, "one", "two", "started")


def missing_end():
    with notebook(1) as (members, _):
        (member,) = members
        member.stop()
        lines = '{"pasc_dump": 1, "migrations": []}', note("one")
        message = restore(member, write(member, *lines), "--replace", succeeds=False)
        says(message, "wrong if the file was cut off")
        restore_all(members, write(member, *lines, named(message, r"add the line (.*?)\. That")))
        check(members, "one")

        # Nothing is offered for a file that pasc has written.
        dumped = pasc(member, "dump", back_up(member, "new")).splitlines()
        member.stop()
        assert "add the line" not in restore(member, write(member, *dumped[:-1]), "--replace", succeeds=False)


def unnamed_migration():
    with notebook(1) as (members, _):
        (member,) = members
        deploy(members, NOTES + REVERSED)
        pasc(member, "dump", back_up(member, "new"), "dump.jsonl")
        member.stop()
        member.program = NOTES
        message = restore(member, "dump.jsonl", "--replace", succeeds=False)
        assert "this earlier version would misread it" in message and "add the line" not in message

        member.program = NOTES + "message Later {}\n"
        message = restore(member, "dump.jsonl", "--replace", succeeds=False)
        says(message, "That is wrong for a version from before the migration")
        member.program += named(message, "add the line `(.*?)`")
        restore_all(members, "dump.jsonl")
        check(members, "late", "early")
