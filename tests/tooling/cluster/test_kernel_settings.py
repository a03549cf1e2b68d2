from e2e.cluster import kernel_settings


def test_limits_are_only_raised_and_the_first_values_are_restored(tmp_path, monkeypatch):
    monkeypatch.setattr(kernel_settings, "_SETTINGS", tmp_path)
    monkeypatch.setattr(kernel_settings, "_SAVED", tmp_path / "saved")
    instances, watches = (tmp_path / f"fs/inotify/max_user_{name}" for name in ("instances", "watches"))
    panic = tmp_path / "kernel/panic_on_oops"
    original = {instances: "128", watches: "999999", panic: "0"}
    for file, value in original.items():
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(value)

    kernel_settings.prepare()
    assert (instances.read_text(), watches.read_text()) == ("1024", "999999")
    panic.write_text("1")  # A kubelet does this.
    kernel_settings.prepare()
    kernel_settings.restore()

    assert {file: file.read_text() for file in original} == original
