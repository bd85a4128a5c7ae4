"""The hooks of the build backend that compile nothing. `scripts/package-check` builds a wheel from the archive."""

import importlib.metadata
import os
import subprocess
import sys
import tarfile
from pathlib import Path

BACKEND = Path(__file__).parents[1] / "backend"


def call(hook, directory, backend=BACKEND):
    code = f"import sys, decury_build; print(decury_build.{hook}(sys.argv[1]))"
    environment = {**os.environ, "PYTHONPATH": str(backend)}
    name = subprocess.check_output([sys.executable, "-c", code, directory], env=environment, text=True)
    return directory / name.strip()


def test_the_metadata_is_that_of_the_wheel(tmp_path):
    info = call("prepare_metadata_for_build_wheel", tmp_path)
    assert (info / "METADATA").read_text("utf-8") == importlib.metadata.distribution("decury").read_text("METADATA")


def test_a_source_distribution_gives_the_same_one_again(tmp_path):
    root = f"decury-{importlib.metadata.version('decury')}"
    first = call("build_sdist", tmp_path / "first")
    subprocess.run(["tar", "-xzf", first, "-C", tmp_path], check=True)
    second = call("build_sdist", tmp_path / root / "dist", tmp_path / root / "python/backend")
    with tarfile.open(first) as one, tarfile.open(second) as other:
        assert one.getnames() == other.getnames()
        assert {f"{root}/{name}" for name in ("PKG-INFO", "pyproject.toml", "Cargo.lock")} <= set(one.getnames())
