"""Advice from `pasc cert`. The data at stake is the authority's key, without which a running cluster gets no new certificates."""

import shutil
from pathlib import Path

from harness import PASC, new_directory
from steps import named, run, says


def cert(directory, *arguments, succeeds=True):
    return run([PASC, "cert", "--dir", directory, *arguments], succeeds=succeeds)


def authority():
    directory = new_directory("tls")
    cert(directory, "init", "n1=127.0.0.1")
    return directory, shutil.copy(directory / "ca.pem", new_directory("trusted"))


def check(trusted, certificate):
    run(["openssl", "verify", "-CAfile", trusted, certificate])


def second_init():
    directory, trusted = authority()
    message = cert(directory, "init", "n1=127.0.0.1", "n2=127.0.0.1", succeeds=False)
    says(message, "Add nodes with `pasc cert node`, or replace certificates with `pasc cert renew`")
    cert(directory, "node", "n2=127.0.0.1")
    cert(directory, "renew")
    for name in ("node-n1.pem", "node-n2.pem"):
        check(trusted, directory / name)


def existing_certificate():
    directory, trusted = authority()
    message = cert(directory, "node", "n1=127.0.0.2", succeeds=False)
    certificate = Path(named(message, r"(/\S+): it exists already.* delete the certificate and its key"))
    certificate.unlink()
    certificate.with_suffix(".key").unlink()
    cert(directory, "node", "n1=127.0.0.2")
    check(trusted, certificate)


def earlier_authority():
    directory, _ = authority()
    cert(directory, "rotate")
    Path(named(cert(directory, "retire", succeeds=False), r"(/\S+): an earlier authority.* or delete it")).unlink()
    cert(directory, named(cert(directory, "retire", succeeds=False), "run `pasc cert (.*?)`"))
    cert(directory, "retire")
    check(directory / "ca.pem", directory / "node-n1.pem")
