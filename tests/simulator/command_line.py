"""`js_generic --config FILE`: a node process with CCF's command line (CCF facts §3, §10)."""

import argparse
import asyncio
import json
import logging
import os
import resource
import signal
import sys
import time
from pathlib import Path
from typing import NoReturn

from simulator import quote
from simulator.config import Config, ConfigError, InvalidSetting, parse
from simulator.exits import ABORT, ABORT_OF_PROCESS_1, BAD_START, NodeExit, abort, refusal, unhandled
from simulator.faults import Faults
from simulator.node import SimulatedNode
from simulator.units import seconds
from simulator.versions import Behaviour, Build

_LEVELS = {
    "Trace": logging.DEBUG,
    "Debug": logging.DEBUG,
    "Info": logging.INFO,
    "Fail": logging.ERROR,
    "Fatal": logging.CRITICAL,
}
_LEVEL_LABELS = {"DEBUG": "debug", "INFO": "info ", "WARNING": "fail ", "ERROR": "fail ", "CRITICAL": "fatal"}


class _Format(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        when = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(record.created))
        text = (
            f"{when}.{int(record.msecs):03}Z [{_LEVEL_LABELS[record.levelname]}] {record.name} | {record.getMessage()}"
        )
        return text + (f"\n{self.formatException(record.exc_info)}" if record.exc_info else "")


def main(build: Build | None = None) -> None:
    build = build or Build.installed()
    arguments = _arguments(build)
    if arguments.version:
        print(f"CCF host: ccf-{build.version}\nPlatform: Virtual")
        return
    handler = logging.StreamHandler(sys.stdout)
    handler.setFormatter(_Format())
    logging.basicConfig(level=_LEVELS[arguments.log_level], handlers=[handler])
    try:
        config = _read(Path(arguments.config), seconds(arguments.config_timeout), build)
        if arguments.check:
            logging.info("Configuration file successfully verified")
            return
        logging.info("Configuration file %s:\n%s", arguments.config, Path(arguments.config).read_text())
        logging.info("Environment: %s\n", json.dumps(dict(os.environ), indent=2, sort_keys=True))
        reason = asyncio.run(_run(config))
    except InvalidSetting as error:
        reason = refusal(build, BAD_START, str(error))
    except ConfigError as error:
        reason = unhandled(build, str(error))
    except NodeExit as error:
        reason = error
    _exit_process(reason)


def _arguments(build: Build) -> argparse.Namespace:
    parser = argparse.ArgumentParser("js_generic", description="A simulated CCF node", exit_on_error=False)
    level = "--log-level"
    if build.has(Behaviour.HOST_AND_ENCLAVE):
        level = "--enclave-log-level"
        parser.add_argument("--enclave-file")
    parser.add_argument("--config", "-c")
    parser.add_argument("--config-timeout", default="0s")
    parser.add_argument("--check", action="store_true")
    parser.add_argument(level, dest="log_level", default="Info", type=str.capitalize, choices=list(_LEVELS))
    parser.add_argument("--version", "-v", action="store_true")
    try:
        arguments, unknown = parser.parse_known_args()
    except argparse.ArgumentError as error:
        _refuse_arguments(105, str(error))  # CLI11's ValidationError
    needs_config = not arguments.version or build.has(Behaviour.VERSION_NEEDS_CONFIG)
    if arguments.config is None and needs_config:
        _refuse_arguments(106, "--config is required")  # CLI11's RequiredError
    if unknown and not arguments.version:
        subject = "argument was" if len(unknown) == 1 else "arguments were"
        _refuse_arguments(
            109, f"js_generic: The following {subject} not expected: {' '.join(unknown)}"
        )  # CLI11's ExtrasError
    return arguments


def _refuse_arguments(code: int, message: str) -> NoReturn:
    print(message, "Run with --help for more information.", sep="\n", file=sys.stderr)
    sys.exit(code)


def _read(path: Path, patience: float, build: Build) -> Config:
    """Read the configuration, retrying for `patience` seconds until the file exists and parses. Raises ConfigError."""
    deadline = time.monotonic() + patience
    while True:
        try:
            return parse(path.read_text(), build=build, name=str(path))
        except OSError as error:
            problem = ConfigError(f"Error parsing configuration file {path}: {error.strerror}")
        except InvalidSetting:
            raise
        except ConfigError as error:
            problem = error
        if time.monotonic() >= deadline:
            raise problem
        time.sleep(0.1)


def _use_working_directory() -> None:
    """Write the files that CCF always puts in its working directory (CCF facts §3). Raises NodeExit."""
    try:
        Path(".index").mkdir(exist_ok=True)
        Path(f"ccf_virtual_attestation.{os.getpid()}.measurement").write_text(quote.MEASUREMENT)
    except OSError as error:
        raise abort(f"The working directory is not writable: {error.strerror}") from error


async def _run(config: Config) -> NodeExit:
    _use_working_directory()
    node = SimulatedNode(config, faults=Faults.from_environment(), environment=os.environ)
    loop = asyncio.get_running_loop()
    stopping: set[asyncio.Task[None]] = set()

    def stop() -> None:
        stopping.add(loop.create_task(node.stop()))

    def terminate() -> None:
        if not config.ignore_first_sigterm:
            stop()
            return
        node.handle_stop_notice()
        if config.build.has(Behaviour.SECOND_SIGTERM_STOPS):
            loop.add_signal_handler(signal.SIGTERM, stop)
        else:
            # A second SIGTERM gets the default action, which process 1 of a container ignores.
            loop.remove_signal_handler(signal.SIGTERM)

    loop.add_signal_handler(signal.SIGTERM, terminate)
    loop.add_signal_handler(signal.SIGHUP, stop)
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    await node.start()
    return await node.wait()


def _report_exit(reason: NodeExit) -> None:
    """Write why the node exits to the log and to standard error."""
    for line in reason.lines:
        if line.level == "stderr":
            print(line.text, file=sys.stderr, flush=True)
        else:
            logging.log(_LEVELS[line.level.capitalize()], line.text)


def _exit_process(reason: NodeExit) -> None:
    """Exit the process immediately without any cleanup, as CCF does."""
    _report_exit(reason)
    if reason.code != ABORT:
        os._exit(reason.code)
    if os.getpid() == 1:
        os._exit(ABORT_OF_PROCESS_1)
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    os.abort()
