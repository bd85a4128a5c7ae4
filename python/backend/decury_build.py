"""The build backend for pip (PEP 517). Cargo compiles, and `xtask` packs the wheel as it does for a release.

The setting `profile` names Cargo's profile, as in `pip install --config-settings profile=dev .`.
"""

import io
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
from collections.abc import Mapping
from pathlib import Path

_WORKSPACE = Path(__file__).resolve().parents[2]
# The last one is written when a wheel is packed, so a source distribution lacks it.
_LICENCES = ("LICENSE-MIT", "LICENSE-APACHE", "LICENSE-THIRD-PARTY")
# What building and testing leave among the sources.
_PRODUCTS = {".git", "__pycache__", "node_modules", "target"}


def prepare_metadata_for_build_wheel(metadata_directory: str, config_settings: Mapping[str, str] | None = None) -> str:
    """Lets pip resolve the package without compiling it."""
    info = Path(metadata_directory, f"decury-{_version()}.dist-info")
    info.mkdir(parents=True, exist_ok=True)
    (info / "METADATA").write_bytes(_metadata(_LICENCES))
    return info.name


def build_sdist(sdist_directory: str, config_settings: Mapping[str, str] | None = None) -> str:
    """Packs the whole workspace, because Cargo needs all of its members."""
    name = f"decury-{_version()}"
    sources = _sources()
    archive = Path(sdist_directory, f"{name}.tar.gz")
    archive.parent.mkdir(parents=True, exist_ok=True)
    with tarfile.open(archive, "w:gz", format=tarfile.PAX_FORMAT) as tar:
        for source in sources:
            tar.add(_WORKSPACE / source, f"{name}/{source}", recursive=False, filter=_without_owner)
        metadata = _metadata(_LICENCES[:-1])
        entry = _without_owner(tar.gettarinfo(_WORKSPACE / "Cargo.toml", f"{name}/PKG-INFO"))
        entry.size = len(metadata)
        tar.addfile(entry, io.BytesIO(metadata))
    return archive.name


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


def _version() -> str:
    # Python 3.10 has no reader of TOML.
    found = re.search(r'^version = "(.+)"$', (_WORKSPACE / "Cargo.toml").read_text("utf-8"), re.MULTILINE)
    if found is None:
        sys.exit("Cargo.toml names no version")
    return found[1]


def _metadata(licences: tuple[str, ...]) -> bytes:
    fields = (_WORKSPACE / "python/METADATA.in").read_text("utf-8").replace("{version}", _version())
    fields += "".join(f"License-File: {licence}\n" for licence in licences)
    return (fields + "\n" + (_WORKSPACE / "python/README.md").read_text("utf-8")).encode()


def _sources() -> list[str]:
    """Lists the files of the project. In a clone, that leaves out the user's own."""
    if (_WORKSPACE / ".git").exists():
        names = _run("git", "ls-files", "-z").split("\0")
    else:
        names = []
        for folder, folders, files in os.walk(_WORKSPACE):
            folders[:] = [name for name in folders if name not in _PRODUCTS and not _is_output(Path(folder, name))]
            names += [Path(folder, file).relative_to(_WORKSPACE).as_posix() for file in files]
    return sorted(name for name in names if name != "PKG-INFO" and (_WORKSPACE / name).is_file())


def _is_output(folder: Path) -> bool:
    """Whether `python -m build` writes there, or a virtual environment is there."""
    return folder in (_WORKSPACE / "dist", _WORKSPACE / "python/dist") or (folder / "pyvenv.cfg").exists()


def _without_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    return entry


def _run(*command: str) -> str:
    """Runs a program, which shows its own errors, and returns its output."""
    environment = {**os.environ, "PYTHON": sys.executable}
    done = subprocess.run(
        command, cwd=_WORKSPACE, env=environment, stdout=subprocess.PIPE, encoding="utf-8", check=False
    )
    if done.returncode != 0:
        sys.exit(f"{command[0]} failed with exit code {done.returncode}")
    return done.stdout.strip()
