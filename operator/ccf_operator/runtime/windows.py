"""Calls the Windows functions that Python's standard library lacks. Import this module only on Windows."""

# ruff: noqa: E402

from __future__ import annotations

import sys

assert sys.platform == "win32"

import ctypes
import msvcrt
import os
import time
from ctypes import byref, c_size_t, sizeof
from ctypes.wintypes import BOOL, DWORD, HANDLE, LPVOID, LPWSTR
from pathlib import Path

_kernel = ctypes.WinDLL("kernel32", use_last_error=True)
_kernel.CreateFileW.restype = HANDLE
_security = ctypes.WinDLL("advapi32", use_last_error=True)

_CURRENT_PROCESS = HANDLE(-1)
_CURRENT_PROCESS_TOKEN = HANDLE(-4)
_INVALID_HANDLE = HANDLE(-1).value
_TOKEN_USER = 1
_SDDL_REVISION = 1
_GENERIC_WRITE = 0x40000000
_CREATE_NEW = 1
_REPLACE_EXISTING = 1
_WRITE_THROUGH = 8


class _SecurityAttributes(ctypes.Structure):
    _fields_ = (("size", DWORD), ("descriptor", LPVOID), ("is_inherited", BOOL))


class _MemoryCounters(ctypes.Structure):
    _fields_ = (("size", DWORD), ("page_faults", DWORD), ("peak_working_set", c_size_t), ("others", c_size_t * 7))


def create_private(path: Path) -> int:
    """Create a file that only this user can open, whatever its directory allows. Return a descriptor for writing."""
    descriptor = LPVOID()
    parse = _security.ConvertStringSecurityDescriptorToSecurityDescriptorW
    _check(parse(f"D:P(A;;FA;;;{_user_id()})", _SDDL_REVISION, byref(descriptor), None))
    try:
        attributes = _SecurityAttributes(sizeof(_SecurityAttributes), descriptor, False)
        handle = _kernel.CreateFileW(str(path), _GENERIC_WRITE, 0, byref(attributes), _CREATE_NEW, 0, None)
        _check(handle != _INVALID_HANDLE)
    finally:
        _kernel.LocalFree(descriptor)
    return msvcrt.open_osfhandle(handle, os.O_WRONLY | os.O_NOINHERIT)


def replace(source: Path, target: Path) -> None:
    """Rename a file durably. Windows refuses while a reader or a virus scanner has either file open, so retry."""
    for delay in (0, 0.05, 0.2, 0.5, 1):
        time.sleep(delay)
        if _kernel.MoveFileExW(str(source), str(target), _REPLACE_EXISTING | _WRITE_THROUGH):
            return
    raise ctypes.WinError(ctypes.get_last_error())


def peak_memory() -> int:
    """Return the largest resident size that this process has had, in bytes."""
    counters = _MemoryCounters()
    _check(_kernel.K32GetProcessMemoryInfo(_CURRENT_PROCESS, byref(counters), sizeof(counters)))
    return int(counters.peak_working_set)


def _user_id() -> str:
    user = (LPVOID * 32)()  # A pointer to the ID comes first. The rest is space for the ID itself.
    _check(_security.GetTokenInformation(_CURRENT_PROCESS_TOKEN, _TOKEN_USER, user, sizeof(user), byref(DWORD())))
    text = LPWSTR()
    _check(_security.ConvertSidToStringSidW(LPVOID(user[0]), byref(text)))
    user_id = str(text.value)
    _kernel.LocalFree(text)
    return user_id


def _check(succeeded: int) -> None:
    if not succeeded:
        raise ctypes.WinError(ctypes.get_last_error())
