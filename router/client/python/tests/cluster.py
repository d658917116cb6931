"""Starts the program: one dev cluster for most tests, and one node with TLS and tokens."""

import atexit
import json
import os
import random
import shutil
import socket
import subprocess
import tempfile
from concurrent.futures import Future
from pathlib import Path

from support import PATIENCE, eventually

import lockstep

HERE = Path(__file__).resolve().parent
PROGRAM = os.path.abspath(os.environ.get("LOCKSTEP_BIN") or HERE.parents[3] / "bin" / "lockstep")
SCHEMA = HERE / "schema.yaml"


def _once(start):
    """Remember a failure too, or every test would start more processes."""
    result = Future()

    def get():
        if not result.done():
            try:
                result.set_result(start())
            except Exception as error:
                result.set_exception(error)
        return result.result()

    return get


def _folder():
    folder = Path(tempfile.mkdtemp(prefix="lockstep-python-"))
    atexit.register(shutil.rmtree, folder)
    return folder


def _is_free(port):
    with socket.socket() as sock:
        try:
            sock.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def _free_port():
    """Return a port for three nodes, below those that the system gives to connections."""
    # The Go tests and the TypeScript tests may run at the same time, and use lower ports.
    ports = (random.randrange(22000, 30000) for _ in range(100))
    return next(p for p in ports if all(_is_free(p + n) for n in (0, 1, 2, 100, 101, 102)))


def _start(folder, *arguments):
    with (folder / "log").open("w") as log:
        command = [PROGRAM, *map(str, arguments)]
        process = subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, stderr=log)

    def stop():
        process.terminate()
        process.communicate(timeout=PATIENCE)

    atexit.register(stop)
    return process


def _create_group(client, name, copies):
    client.request("POST", "/v1/groups", {"name": name, "copies": copies})
    yaml = {"Content-Type": "application/yaml"}
    client.request("PUT", f"/v1/groups/{name}/schema", SCHEMA.read_bytes(), headers=yaml)


@_once
def servers():
    """Return the addresses of three nodes with the groups `main` and `other`."""
    folder = _folder()
    options = "--json", "--group", "main", "--schema", SCHEMA, "--data", folder / "data"
    ready = _start(folder, "dev", "--port", _free_port(), *options).stdout.readline()
    if not ready:
        raise RuntimeError(f"the cluster didn't start: {(folder / 'log').read_text()}")
    addresses = [node["http"] for node in json.loads(ready)["nodes"]]
    with lockstep.Client(addresses) as client:
        _create_group(client, "other", 1)
    return addresses


@_once
def secure():
    """Return the address of a node that wants a certificate and a token, its files, and a token."""
    folder, port = _folder(), _free_port()
    address = f"127.0.0.1:{port}"
    for command in ("ca", "node n1 --host 127.0.0.1,node.invalid", "client alice"):
        subprocess.check_output([PROGRAM, "cert", *command.split()], cwd=folder)
    node = f"serve --name n1 --data n1 --http {address} --raft 127.0.0.1:{port + 100} --bootstrap"
    tls = "--cacert ca.crt --cert n1.crt --key n1.key --client-cert-auth"
    _start(folder, *node.split(), *tls.split())
    files = {"ca": folder / "ca.crt", "cert": folder / "alice.crt", "key": folder / "alice.key"}
    with lockstep.Client(address, **files, dial_patience=None, timeout=PATIENCE) as client:
        eventually(lambda: client.request("GET", "/v1/status").json["nodes"])
        _create_group(client, "main", 1)
    enable = f"auth enable --out token --server {address} --cacert ca.crt"
    command = [PROGRAM, *enable.split(), "--cert", "alice.crt", "--key", "alice.key"]
    subprocess.check_output(command, cwd=folder, stderr=subprocess.STDOUT)
    return address, files, (folder / "token").read_text()
