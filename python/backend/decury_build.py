"""The build backend for pip (PEP 517). Cargo compiles, and `xtask` packs the wheel as it does for a release.

The setting `profile` names Cargo's profile, as in `pip install --config-settings profile=dev .`.
"""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

_WORKSPACE = Path(__file__).resolve().parents[2]


class UnsupportedOperation(Exception):
    """Tells a front end to build the wheel directly."""


def build_sdist(sdist_directory: str, config_settings: Mapping[str, str] | None = None) -> str:
    raise UnsupportedOperation("decury has no source distribution; build the wheel from the repository")


def build_wheel(
    wheel_directory: str, config_settings: Mapping[str, str] | None = None, metadata_directory: str | None = None
) -> str:
    if shutil.which("cargo") is None:
        sys.exit("building decury needs Rust, but cargo is missing; install it from https://rustup.rs")
    profile = (config_settings or {}).get("profile", "release")
    output = _run(
        *("cargo", "build", "--locked", "--profile", profile, "--message-format", "json-render-diagnostics"),
        *("--package", "decury-node", "--bin", "decury"),
        *("--package", "decury-python", "--lib"),
        *("--package", "decury-xtask", "--bin", "xtask"),
    )
    messages = [json.loads(line) for line in output.splitlines() if line.startswith("{")]
    programs = {message["target"]["name"]: message["executable"] for message in messages if message.get("executable")}
    return Path(_run(programs["xtask"], "wheel", "--out", os.path.abspath(wheel_directory))).name


def _run(*command: str) -> str:
    """Runs a program, which shows its own errors, and returns its output."""
    environment = {**os.environ, "PYTHON": sys.executable}
    done = subprocess.run(
        command, cwd=_WORKSPACE, env=environment, stdout=subprocess.PIPE, encoding="utf-8", check=False
    )
    if done.returncode != 0:
        sys.exit(f"{command[0]} failed with exit code {done.returncode}")
    return done.stdout.strip()
