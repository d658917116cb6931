"""Installs the packages into empty environments, and runs the examples of the manual there."""

import os
import re
import subprocess
import sys
import tempfile
import unittest
import venv
from pathlib import Path

import cluster
from support import PATIENCE

ROOT = cluster.HERE.parent
USE = """
import importlib.metadata, importlib.resources, sys, lockstep
assert lockstep.__file__.startswith(sys.prefix), lockstep.__file__
assert importlib.resources.files("lockstep").joinpath("py.typed").is_file()
assert not importlib.metadata.requires("lockstep-client")
assert lockstep.Client(sys.argv[1]).group("main").call("record", {"key": sys.prefix}).committed
"""


class Package(unittest.TestCase):
    def python(self, program, *arguments):
        environment = {k: v for k, v in os.environ.items() if k != "PYTHONPATH"}
        options = {"cwd": self.folder, "env": environment, "timeout": 2 * PATIENCE, "text": True}
        done = subprocess.run([program, *arguments], capture_output=True, **options)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def install(self, pattern):
        (package,) = self.folder.glob(pattern)
        target = self.folder / f"with{package.suffix}"
        venv.create(target, symlinks=True)
        # The build backend comes from this environment, so that no registry is needed.
        pip = "-m", "pip", "install", "--no-index", "--no-build-isolation", "--no-cache-dir"
        self.python(sys.executable, *pip, "--ignore-installed", "--prefix", target, package)
        python = target / "bin" / "python"
        self.python(python, "-c", USE, cluster.servers()[0])
        return python

    def test_both_packages_and_the_manual(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        build = "-m", "build", "--no-isolation", "--sdist", "--wheel", "--outdir", self.folder
        self.python(sys.executable, *build, ROOT)
        self.install("*.tar.gz")
        python = self.install("*.whl")

        examples = "".join(
            re.findall(r"```python\n(.*?)```", (ROOT / "README.md").read_text(), re.S)
        )
        for n, address in enumerate(cluster.servers()):
            examples = examples.replace(f"127.0.0.1:740{n}", address)
        printed = self.python(python, "-c", examples)
        self.assertEqual(printed.splitlines(), re.findall(r"print\(.*\)  # (.*)", examples))
