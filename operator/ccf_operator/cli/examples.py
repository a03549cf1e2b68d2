"""Holds the examples that `--help` and the reference page show for each command.

They are separate from the commands so that the top-level help does not have to import any command.
"""

from __future__ import annotations

from typing import Any

_CERT = "--cert alice_cert.pem"
_KEYS = f"{_CERT} --key alice_privk.pem"
_IMAGE = "--image registry.example/ccf-app:7.0.34"
_URL = "--url https://bank.example.com:8080"
_KNOWN = "--known-service service_cert.pem"
_CHANGES = {
    "app deploy": {"Deploy the application in a directory": "app deploy bank ./my-app"},
    "user add": {
        "Add a user with a new key": "user add bank carol",
        "Add a user who has a certificate": "user add bank dave --user-cert dave_cert.pem",
    },
    "user remove": {"Remove a user by name": "user remove bank carol"},
    "member add": {
        "Add a recovery member": "member add bank erin_cert.pem --enc-pub-key erin_enc_pubk.pem",
        "Rotate a member's keys": "member add bank new_cert.pem --enc-pub-key new_enc_pubk.pem --replace erin",
    },
    "member remove": {"Remove a member by name": "member remove bank erin"},
}
_CHANGES |= {path.split()[0]: _CHANGES[path] for path in ("app deploy", "user add", "member add")}

EXAMPLES: dict[str, dict[str, str]] = {
    "": {
        "Show the state of the network named bank": "status bank",
        "Show the options and examples of a command": "recovery approve --help",
    },
    "init": {
        "Write a production network, and generate keys for three members": (
            f"init bank --unattended {_IMAGE} --member alice --member bob --member carol"
        ),
        "Use a member's own keys": f"init bank {_IMAGE} --member alice=alice_cert.pem,alice_enc_pubk.pem",
    },
    "create": {"Create a network in the namespace dev": f"create bank -n dev --dev {_IMAGE}"},
    "reopen": {"Complete a recovery with your saved keys": f"reopen bank {_KNOWN}"},
    "status": {
        "Show the network named bank": "status bank",
        "Show everything during an outage": "status bank --verbose",
        "Watch a network in another namespace": "status bank -n prod --watch",
    },
    "check": {
        "Check the network named bank": "check bank",
        "Check a manifest before you apply it": "check -f bank.yaml",
        "Check all networks in a namespace from a script": "check -n prod -o json",
    },
    "drill": {
        "Test the recovery of an empty twin": "drill bank",
        "Test every backup location from a scheduled job": "drill bank --from-backup --yes -o json",
        "Test a manifest before you apply it": "drill -f bank.yaml",
    },
    "logs": {"Stream the logs of all nodes": "logs bank --follow"},
    "cert": {
        "Save the service certificate for clients": "cert bank > service_cert.pem",
        "Get it without cluster access": f"cert {_URL} > service_cert.pem",
    },
    "call": {
        "Write as the saved user": """call bank /app/journal -d '{"key": "greeting", "value": "hello"}' --wait""",
        "Read as another user": "call bank '/app/journal?key=greeting' --user carol",
        "Call without cluster access": f"call /app/commit {_URL} {_KNOWN}",
    },
    "keys": {"Name your files once": f"keys save bank {_KEYS}"},
    "keys save": {
        "Save a member's files": f"keys save bank {_KEYS} --enc-key alice_enc_privk.pem",
        "Save the default user of 'call'": "keys save bank --user-cert carol_cert.pem --user-key carol_privk.pem",
    },
    "keys check": {"Test your saved keys": "keys check bank"},
    "keys show": {"Show the files that commands use": "keys show bank"},
    "keys forget": {"Stop using the saved files": "keys forget bank"},
    "certificates": {"Check when the certificates expire": "certificates bank"},
    "report": {"Write an archive for a bug report": "report bank --out bank-report.tar.gz"},
    "version": {"Compare the plugin with the operator": "version", "Show only the plugin": "version --client"},
    "recovery": {"Review the plan before you decide anything": "recovery plan bank"},
    "recovery plan": {"Show the possible data loss and your options": "recovery plan bank"},
    "recovery approve": {
        "Accept the data loss that the plan shows": 'recovery approve bank --reason "Two disks are destroyed"',
        "Print the decision without submitting it": "recovery approve bank --dry-run",
    },
    "recovery pin": {"Recover from a specific volume": "recovery pin bank bank-ledger-0f1e2-1"},
    "recovery exclude": {"Skip a volume that is out of date": "recovery exclude bank bank-ledger-0f1e2-2"},
    "recovery start": {"Stop the service to rehearse a recovery": 'recovery start bank --reason "Rehearsal"'},
    "recovery abort": {
        "Pause while you look for a missing disk": 'recovery abort bank --reason "Restoring a disk"',
        "Confirm that you stopped a node that outlived a taint": "recovery abort bank --stopped-node bank-0f1e2-1",
    },
    "recovery resume": {"Allow a new attempt": "recovery resume bank"},
    "recovery adopt": {"Recover from the volumes of a deleted network or a restored backup": "recovery adopt bank"},
    "recovery ignore": {"Start an empty service instead": 'recovery ignore bank --reason "Old test data"'},
    "recovery history": {"List past attempts": "recovery history bank", "Show attempt 2": "recovery history bank 2"},
    "failover": {
        "Promote the standby after you have fenced site east": "failover bank --fenced-site east",
        "Write the decision to a file for Git": "failover bank --fenced-site east --dry-run > failover.yaml",
    },
    "switchover": {"Move the service to site west": "switchover bank --to-site west"},
    "timeline": {
        "Show the newest attempt": "timeline bank",
        "Save attempt 2 as an image": "timeline bank 2 -o svg > recovery.svg",
    },
    "submit-share": {
        "Decrypt and submit your share": f"submit-share bank {_KEYS} --enc-key alice_enc_privk.pem",
        "Submit it without cluster access": f"submit-share {_URL} {_KNOWN} {_KEYS} --enc-key alice_enc_privk.pem",
    },
    "share": {"Download your share to decrypt it in an HSM": f"share bank {_CERT} --out share.enc"},
    "members": {"List the members and their recovery roles": "members bank"},
    "attestation": {
        "Show what each node's report contains": "attestation bank",
        "Check the nodes against your own policy": "attestation bank --policy policy.yaml",
    },
    "ack": {"Become an active member": f"ack bank {_KEYS}"},
    "open": {
        "Open a new service": f"open bank {_KEYS}",
        "Accept a recovered service only if it matches your certificate": (
            f"open bank {_KEYS} --known-service service_cert.pem"
        ),
        "Accept it without cluster access": f"open {_URL} {_KNOWN} {_KEYS}",
        "Accept a data loss that your member agent refused": (
            f"open {_URL} --witness state.json --accept-failed-check NoRollback {_KEYS}"
        ),
    },
    **{
        prefix + path: {purpose: f"{prefix}{words} {options}" for purpose, words in examples.items()}
        for path, examples in _CHANGES.items()
        for prefix, options in (("", _KEYS), ("prepare ", f"{_CERT} --out change"))
    },
    "proposals": {
        "List the proposals that need votes": "proposals bank",
        "List them without cluster access": f"proposals {_URL}",
    },
    "propose": {"Propose the actions in a file": f"propose bank proposal.json {_KEYS}"},
    "vote": {
        "Vote for the proposal whose ID starts with 3f2a91c0": f"vote bank 3f2a91c0 yes {_KEYS}",
        "Vote without cluster access": f"vote 3f2a91c0 yes {_URL} {_KNOWN} {_KEYS}",
    },
    "withdraw": {"Withdraw a proposal that you submitted": f"withdraw bank 3f2a91c0 {_KEYS}"},
    "trust": {
        "Approve the replacement of a failed node": f"trust bank {_KEYS}",
        "Approve it without cluster access": f"trust {_URL} {_KNOWN} --trust-node $NEW --remove-node $OLD {_KEYS}",
    },
    "forget-service": {"Stop comparing a recreated network with the deleted one": "forget-service bank"},
    "renew": {"Renew the certificates": f"renew bank {_KEYS}"},
    "prepare": {"Write the files open and open.tbs": f"prepare open bank {_CERT} --out open"},
    "prepare ack": {"Write the files ack and ack.tbs": f"prepare ack bank {_CERT} --out ack"},
    "prepare open": {"Write the files open and open.tbs": f"prepare open bank {_CERT} --out open"},
    "prepare propose": {"Prepare the actions in a file": f"prepare propose bank proposal.json {_CERT} --out propose"},
    "prepare vote": {"Prepare a vote for a proposal": f"prepare vote bank 3f2a91c0 yes {_CERT} --out vote"},
    "prepare withdraw": {"Prepare a withdrawal": f"prepare withdraw bank 3f2a91c0 {_CERT} --out withdraw"},
    "prepare trust": {"Prepare the replacement of a failed node": f"prepare trust bank {_CERT} --out trust"},
    "prepare renew": {"Prepare a renewal": f"prepare renew bank {_CERT} --out renew"},
    "prepare submit-share": {
        "Prepare a share that your HSM decrypted": f"prepare submit-share bank --share share.bin {_CERT} --out submit"
    },
    "finish": {
        "Send the message in the file open after you signed open.tbs": "finish bank open --signature open.sig",
        "Send it without cluster access": f"finish open --signature open.sig {_URL} {_KNOWN}",
    },
    "policy": {"Print the generator's input for the network named bank": "policy template bank"},
    "policy template": {
        "Save the generator's input before you create the network": "policy template -f bank.yaml > pod.yaml",
        "Print it for an existing network": "policy template bank",
    },
    "constitution": {"Test a constitution that is in one file": "constitution check constitution.js"},
    "constitution check": {
        "Test against the CCF version that a network runs": (
            "constitution check validate.js apply.js resolve.js actions.js --network bank"
        )
    },
    "backup": {
        "Back up to an S3 bucket": "backup bank --to s3://backups/bank --secret s3-credentials",
        "Back up to Azure Blob Storage with workload identity": (
            "backup bank --to az://backups/bank --storage-account myaccount --service-account backup"
        ),
        "Back up to Google Cloud Storage": "backup bank --to gs://backups/bank --secret gcs-credentials",
        "Back up to a PVC": "backup bank --to pvc://backups/bank",
    },
    "backups": {
        "List the backups in the namespace prod": "backups -n prod",
        "List the backups in a bucket": "backups --from s3://backups/prod/bank --secret s3-credentials",
        "Find the prefixes in a bucket, without a cluster": "backups --from s3://backups --credentials-from-env",
    },
    "verify-backup": {"Check a stored backup for corruption": "verify-backup bank-x7k2p"},
    "restore": {
        "Create a network from the newest backup in a bucket": (
            "restore bank -f bank.yaml --from s3://backups/bank --secret s3-credentials"
        ),
        "Restore the archive up to a signature": (
            "restore bank -f bank.yaml --from s3://backups/bank --secret s3 --archive --tx-id 2.345"
        ),
    },
    "rollout": {"Check the progress of an upgrade": "rollout status bank"},
    "rollout status": {"Check the progress of an upgrade": "rollout status bank"},
    "rollout pause": {"Keep the remaining nodes on their current image": "rollout pause bank"},
    "rollout resume": {"Continue the rollout": "rollout resume bank"},
    "rollout abort": {
        "Roll back": "rollout abort bank",
        "Print the change to commit to Git": "rollout abort bank --dry-run",
    },
    "rollout rebalance": {
        "Spread the nodes again after a zone has returned": "rollout rebalance bank",
        "Print the change to commit to Git": "rollout rebalance bank --dry-run",
    },
    "replace": {"Replace a node that misbehaves": "replace bank bank-0f1e2-1"},
}
"""Each key is a command path. Its value maps the purpose of an example to the words after `kubectl ccf`."""


def example_text(path: str) -> str:
    """Return a command's examples as shell text. A hidden alias has none."""
    return "\n\n".join(f"# {purpose}\nkubectl ccf {words}" for purpose, words in EXAMPLES.get(path, {}).items())


def write_examples(context: Any, formatter: Any) -> None:
    """Append the examples of the context's command to its help, without wrapping them."""
    names: list[str] = []
    while context.parent is not None:
        names.insert(0, context.info_name)
        context = context.parent
    if text := example_text(" ".join(names)):
        with formatter.section("Examples"):
            for line in text.splitlines():
                formatter.write(f"  {line}\n" if line else "\n")
