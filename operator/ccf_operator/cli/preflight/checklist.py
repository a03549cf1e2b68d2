"""Runs the checks: reads what each one needs, and passes it to the pure rules."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime

from pydantic import ValidationError

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.backup_location import Destination
from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec, CCFBackupScheduleStatus
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.versions.settings import version_problem
from ccf_operator.cli.arguments.manifest_file import without_nulls
from ccf_operator.cli.cluster.connectivity import Route
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.cluster.network import ARCHIVES, Archive, archive_of, from_objects
from ccf_operator.cli.cluster.operator_pods import DEFAULT_CLUSTER_DOMAIN, OperatorPod
from ccf_operator.cli.cluster.staleness import judge_staleness
from ccf_operator.cli.cluster.tolerant_reading import known_parts, read_spec, read_status
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.preflight import (
    architecture,
    confidential,
    installation,
    ledgers,
    members,
    placement,
    quota,
    recovery,
    storage,
)
from ccf_operator.cli.preflight.admission import DryRunContext, judge_dry_run
from ccf_operator.cli.preflight.admission_notes import judge_speed, judge_warnings
from ccf_operator.cli.preflight.archive import judge_archive, judge_standby
from ccf_operator.cli.preflight.chosen_settings import accepted_risks, unused_settings
from ccf_operator.cli.preflight.deletion import check_protection
from ccf_operator.cli.preflight.findings import Finding, Refused, Result
from ccf_operator.cli.preflight.guard_policy import check_guard
from ccf_operator.cli.preflight.manifest import Manifest
from ccf_operator.cli.preflight.members import checked_data
from ccf_operator.cli.preflight.node_updates import check_node_updates
from ccf_operator.cli.preflight.omitted_settings import omitted_settings
from ccf_operator.cli.preflight.operator_member import check_operator_member
from ccf_operator.cli.preflight.pod_changes import check_pod_changes
from ccf_operator.cli.preflight.pod_preferences import judge_preferences
from ccf_operator.cli.preflight.proxy import judge_proxy
from ccf_operator.cli.preflight.quota_usage import with_defaults
from ccf_operator.cli.preflight.reachability import judge_mesh, judge_service
from ccf_operator.cli.preflight.reads import Cluster
from ccf_operator.cli.preflight.references import check_references
from ccf_operator.cli.preflight.reported import with_reported
from ccf_operator.cli.preflight.sample_objects import (
    archive_samples,
    backup_samples,
    fit,
    network_ref,
    samples,
    service_samples,
    supporting_samples,
)
from ccf_operator.cli.preflight.sample_trials import check_object, judge_existing_service, try_forms
from ccf_operator.cli.preflight.subject import judge_subject
from ccf_operator.domain.default_durability import EffectiveSpec, with_default_durability
from ccf_operator.domain.image_versions import version_of_image
from ccf_operator.domain.observation import PolicyInputs
from ccf_operator.domain.security_policy import resolve_policy
from ccf_operator.domain.spec_references import needed_config_maps
from ccf_operator.model import labels, names
from ccf_operator.model.command_lines import NetworkCommands
from ccf_operator.model.deletion_policy import is_disposable
from ccf_operator.model.names import NetworkRef

NETWORK = "network.readable"

_NETWORKS = f"{labels.PLURAL}.{labels.GROUP}"
_APPLIED = {
    "manifest.config-map": "ConfigMap",
    "manifest.schedule": labels.SCHEDULE_KIND,
    "manifest.archive": labels.ARCHIVE_KIND,
}

POLICY = "confidential.policy"


@dataclass(frozen=True)
class Section:
    """The findings for one network or, if `network` is None, for the installation as seen from a namespace."""

    namespace: str
    network: str | None
    findings: Sequence[Finding]


@dataclass
class Checklist:
    """One run of the checks."""

    cluster: Cluster
    manifest: Manifest
    now: datetime
    operator_image: str | None = None
    as_operator: bool = False
    route: Route = Route.AUTO
    demands: dict[str, quota.Demand] = field(default_factory=dict)
    """What a recovery needs, by the name of each network whose quota was judged."""
    _reserved: dict[str, list[Object]] = field(default_factory=dict)
    """By namespace, the objects that the networks checked so far have yet to create."""

    async def run(self, namespace: str, name: str | None, referring: Sequence[Object] = ()) -> list[Section]:
        """Check the manifest's networks or, without a manifest, those in the namespace. `name` selects one of them.

        The references of the objects in `referring` are checked too.
        Raises Failure if that network does not exist, and KubectlFailed if the cluster is unreachable.
        """
        schemas = await self.cluster.schemas()
        pods, (networks, missing) = await asyncio.gather(
            self.cluster.operator(), self._select_networks(namespace, name)
        )
        general = [*self.manifest.unchecked(), *missing]
        sections = []
        spaces = {raw["metadata"]["namespace"] for raw in (networks if name else [*networks, *referring])}
        for space in sorted(spaces or {namespace}):
            operators = pods if isinstance(pods, Refused) else installation.watching(pods, space)
            operator = None if isinstance(operators, Refused) else next(iter(operators), None)
            own = [one for one in networks if one["metadata"]["namespace"] == space]
            guard, machines = await asyncio.gather(check_guard(self.cluster, operator), self.cluster.items("nodes", ""))
            findings = [
                *installation.judge_crds(schemas, operators),
                installation.judge_operator(pods, space),
                guard,
                *general,
            ]
            if not isinstance(operators, Refused):
                findings += architecture.judge_operator(operator.spec if operator else {}, machines)
            if own and operator is None:
                findings += self._without_operator()
            findings += await self._manifest_objects(space, own, referring)
            sections.append(Section(space, None, findings))
            sections += [Section(space, one["metadata"]["name"], await self._network(one, operator)) for one in own]
            general = []
        return sections

    async def _select_networks(self, namespace: str, name: str | None) -> tuple[list[Object], list[Finding]]:
        """Return the networks to check, and a finding if the cluster provides none."""
        if self.manifest.objects:
            return [one for one in self.manifest.networks if name in (None, one["metadata"]["name"])], []
        found = await self._existing(namespace, name)
        if isinstance(found, Refused):
            return [], [found.finding(NETWORK)]
        if not found:
            message = f"Namespace {namespace} has no CCFNetwork, so only the installation was checked."
            fix = "Select another namespace with --namespace, or check a manifest with --filename."
            return [], [Finding(NETWORK, Result.SKIPPED, message, fix)]
        return found, []

    async def _manifest_objects(
        self, namespace: str, networks: Sequence[Object], referring: Sequence[Object]
    ) -> list[Finding]:
        """Return the findings of a namespace's dry runs and references. Other networks than these are skipped."""
        findings = []
        for check, kind in _APPLIED.items():
            findings += [(await self._apply(check, one))[0] for one in self.manifest.of_kind(kind, namespace).values()]
        for raw in referring:
            if raw["metadata"]["namespace"] == namespace and (raw["kind"] != labels.KIND or raw in networks):
                findings += [broken async for broken in check_references(self.cluster, self.manifest, raw)]
        return findings

    async def _existing(self, namespace: str, name: str | None) -> list[Object] | Refused:
        if name is None:
            return await self.cluster.items(_NETWORKS, namespace)
        if (found := await self.cluster.get(_NETWORKS, namespace, name)) is None:
            fix = "Check the name and --namespace. To check a network before you create it, use --filename."
            raise Failure(Exit.NOT_FOUND, f"CCFNetwork {name!r} does not exist in namespace {namespace}.", fix)
        return found if isinstance(found, Refused) else [found]

    def _without_operator(self) -> list[Finding]:
        found = []
        if self.operator_image is None:
            message = "The operator's image is unknown, so the dry runs use spec.image in its place."
            found.append(Finding("operator.image", Result.SKIPPED, message, "Name the image with --operator-image."))
        if self.as_operator:
            message = "The operator's ServiceAccount is unknown, so the dry runs use your identity."
            found.append(Finding("operator.identity", Result.SKIPPED, message, f"Resolve {installation.RUNNING}."))
        return found

    def _user(self, operator: OperatorPod | None) -> str | None:
        """Return the user whom the dry runs impersonate, if any."""
        return operator.user if self.as_operator and operator is not None else None

    async def _apply(self, check: str, raw: Object) -> tuple[Finding, Object | Refused]:
        response = await self.cluster.try_apply(raw)
        context = DryRunContext(unapplied=self.manifest.names)
        if raw["kind"] == labels.SCHEDULE_KIND and (invalid := ledgers.judge_timetable(check, raw, self.now)):
            return invalid, response
        return judge_dry_run(check, f"{raw['kind']} {raw['metadata']['name']}", response, context), response

    async def _network(self, raw: Object, operator: OperatorPod | None) -> list[Finding]:
        name, namespace = raw["metadata"]["name"], raw["metadata"]["namespace"]
        findings: list[Finding] = []
        stored: Object | Refused | None = raw
        if raw in self.manifest.networks:
            finding, applied = await self._apply("manifest.network", raw)
            findings.append(finding)
            stored = await self.cluster.get(_NETWORKS, namespace, name)
            raw = without_nulls(raw) if isinstance(applied, Refused) else applied
        if isinstance(stored, Refused):  # The network is checked as a new one.
            findings.append(stored.finding(NETWORK))
            stored = None
        try:
            spec = CCFNetworkSpec.model_validate(known_parts(CCFNetworkSpec, raw.get("spec")))
            status = from_objects(stored, []).status if stored is not None else NetworkStatus()
        except ValidationError as error:
            first = error.errors()[0]
            message = f"{'.'.join(map(str, ('spec', *first['loc'])))} is invalid: {first['msg']}"
            return [*findings, Finding(NETWORK, Result.FAILURE, message, "Correct it, so that the other checks run.")]
        except Failure as failure:
            return [*findings, Finding(NETWORK, Result.FAILURE, failure.why, failure.fix)]
        if problem := version_problem(spec, version := version_of_image(spec, status.images)):
            result = Result.WARNING if version is None else Result.FAILURE  # The image may have another version.
            findings.append(Finding("network.settings", result, problem, "Correct the spec."))
        findings += omitted_settings(spec)
        findings += judge_subject(spec, status, version)
        spec = with_default_durability(spec, status)
        network = network_ref(name, namespace, stored["metadata"]["uid"] if stored is not None else None)
        backups, archive, classes, _ = await asyncio.gather(
            self._backups(network),
            self._archive(network),
            self.cluster.items("storageclasses", ""),
            # The later checks then find these lists in the cache.
            asyncio.gather(
                *(self.cluster.items(kind, namespace) for kind in ("limitranges", "resourcequotas", "services"))
            ),
        )
        destinations = [] if isinstance(backups, Refused) else backups.destinations
        policy = PolicyInputs()
        if spec.confidential is not None:
            source = spec.confidential.security_policy.config_map_key_ref
            finding, policy = judge_policy(spec, await self._config_map(namespace, source.name))
            findings += [finding, confidential.judge_dns(spec)]
            if status.service.certificate is not None and not spec.confidential.allow_virtual:
                findings.append(await self._processors(network))
        cluster_domain = operator.cluster_domain if operator is not None else DEFAULT_CLUSTER_DOMAIN
        suffixes = status.dns_suffixes() | {spec.dns_suffix}
        domains = names.published_domains(name, namespace, cluster_domain, suffixes)
        (dry_runs, rendered, admitted), objects, updates, consortium, access, protection = await asyncio.gather(
            self._dry_runs(network, spec, destinations, operator, policy, archive, cluster_domain, suffixes),
            self._other_objects(network, spec, backups, operator, policy, archive),
            check_node_updates(self.cluster, network, self._user(operator)) if stored else asyncio.sleep(0, []),
            self._members(network, spec, status),
            check_operator_member(self.cluster, self.manifest, namespace, spec, operator),
            check_protection(self.cluster, raw, stored),
        )
        findings += [*dry_runs, *objects, *await self._quota(network, spec, status, rendered, admitted)]
        findings += [*await self._services(network, spec, status, operator), *updates]
        notes = self.cluster.take_notes()
        machines = await self.cluster.items("nodes", "")
        is_for_tests = is_disposable(raw["metadata"])
        findings += [
            *judge_warnings(notes),
            *judge_speed(notes),
            *judge_mesh(admitted.get("pod.joiner")),
            *judge_proxy(spec, (rendered | admitted)["pod.joiner"], domains, version),
            *placement.judge_placement(spec, (rendered | admitted)["pod.joiner"], status, machines),
            *architecture.judge_nodes((rendered | admitted)["pod.joiner"], status, machines),
            *(architecture.judge_confidential_helpers(spec.pods, machines) if spec.is_confidential else ()),
            *storage.judge_class(spec.storage, classes),
            *storage.judge_selinux(spec, classes),
            storage.judge_access_mode(spec.storage, destinations),
            storage.judge_durability(spec, status, admitted.get("pod.joiner"), is_disposable=is_for_tests),
            *consortium,
            *access,
            *await self._recovery(spec),
            *protection,
            *self._ledgers(network, status, backups),
            *judge_archive(spec, archive, has_site=status.archive is not None),
            *judge_standby(status),
            *accepted_risks(spec, status),
            *unused_settings(spec, raw["spec"]),
        ]
        is_stale = stored is not None and await self._is_stale(network, stored)
        return with_reported(findings, spec, status, is_disposable=is_for_tests, is_stale=is_stale)

    async def _is_stale(self, network: NetworkRef, stored: Object) -> bool:
        pods = await self.cluster.items("pods", network.namespace, labels.selector_of(network.name))
        return not isinstance(pods, Refused) and judge_staleness(from_objects(stored, pods), {}, self.now) is not None

    async def _dry_runs(
        self,
        network: NetworkRef,
        spec: EffectiveSpec,
        destinations: Sequence[Destination],
        operator: OperatorPod | None,
        policy: PolicyInputs,
        archive: Archive | Refused | None,
        cluster_domain: str,
        suffixes: frozenset[str | None],
    ) -> tuple[list[Finding], dict[str, Object], dict[str, Object]]:
        """Return the findings, and by ID the rendered objects and those that admission returned."""
        # A registry allow-list would refuse a made-up name, but it has to accept the network's own image.
        image = self.operator_image or (operator.image if operator is not None else spec.image)
        user = self._user(operator)
        ranges = await self.cluster.items("limitranges", network.namespace)
        known_ranges = [] if isinstance(ranges, Refused) else ranges
        rendered = samples(
            spec,
            network,
            image,
            destinations,
            self.now,
            policy,
            known_ranges,
            cluster_domain=cluster_domain,
            suffixes=suffixes,
        )
        if isinstance(archive, Archive):
            rendered += archive_samples(spec, network, image, archive.spec.destination)
        wanted = [fit(one, spec, known_ranges) for one in rendered]
        await self.cluster.try_together([one.forms[0] for one in wanted], user)
        trials = await asyncio.gather(*(try_forms(self.cluster, one, user) for one in wanted))
        context = DryRunContext(user is not None, self.manifest.names)
        for_helpers = replace(context, unread_limit_ranges=ranges) if isinstance(ranges, Refused) else context
        results = [(trial.sample, trial.response) for trial in trials if not trial.sample.is_optional]
        findings = [
            judge_dry_run(one.id, one.description, got, for_helpers if one.is_helper else context)
            for one, got in results
        ]
        return (
            [*findings, *judge_preferences(trials), *await check_pod_changes(self.cluster, trials)],
            {one.id: one.manifest for one in wanted if not one.is_optional},
            {one.id: got for one, got in results if not isinstance(got, Refused)},
        )

    async def _other_objects(
        self,
        network: NetworkRef,
        spec: EffectiveSpec,
        backups: ledgers.Backups | Refused,
        operator: OperatorPod | None,
        policy: PolicyInputs,
        archive: Archive | Refused | None,
    ) -> list[Finding]:
        """Try the objects other than pods, Services and ledger PVCs."""
        wanted = supporting_samples(spec, network, self.now, policy, operator, has_archive=isinstance(archive, Archive))
        if not isinstance(backups, Refused):
            schedules = {name: schedule for name, (schedule, _) in backups.schedules.items()}
            wanted += backup_samples(spec, network, backups.destinations, schedules)
        user = self._user(operator)
        context = DryRunContext(user is not None, self.manifest.names)
        found = await asyncio.gather(*(check_object(self.cluster, one, user, context) for one in wanted))
        return [finding for findings in found for finding in findings]

    async def _quota(
        self,
        network: NetworkRef,
        spec: CCFNetworkSpec,
        status: NetworkStatus,
        rendered: dict[str, Object],
        admitted: dict[str, Object],
    ) -> list[Finding]:
        """Judge the quotas. An object that no dry run returned gets the defaults that admission would add."""
        namespace, checks = network.namespace, (quota.RECOVERY, quota.NEW_VOLUMES)
        quotas = await self.cluster.items("resourcequotas", namespace)
        if isinstance(quotas, Refused):
            return [quotas.finding(check) for check in checks]
        pods = await self.cluster.items("pods", namespace, labels.selector_of(network.name)) if quotas else []
        if isinstance(pods, Refused):
            return [pods.finding(check) for check in checks]
        refused = {check: one for check, one in rendered.items() if check not in admitted and one["kind"] == "Pod"}
        ranges = await self.cluster.items("limitranges", namespace) if quotas and refused else []
        if isinstance(ranges, Refused):
            return [ranges.finding(check) for check in checks]
        objects = rendered | {check: with_defaults(one, ranges) for check, one in refused.items()} | admitted
        classes = await self.cluster.items("storageclasses", "")
        if not isinstance(classes, Refused) and (chosen := storage.chosen_class(spec.storage, classes)) is not None:
            objects["storage.pvc"]["spec"].setdefault("storageClassName", chosen["metadata"]["name"])
        needs, reserved = quota.demand(spec, status, objects, pods), self._reserved.setdefault(namespace, [])
        findings = quota.judge_quotas(quotas, needs, reserved, self.now)
        reserved += needs.initial
        self.demands[network.name] = needs
        return findings

    async def _services(
        self, network: NetworkRef, spec: CCFNetworkSpec, status: NetworkStatus, operator: OperatorPod | None
    ) -> list[Finding]:
        """Try the Services, and count them separately, because a dry run counts an existing one twice."""
        wanted = {one.id: one.manifest for one in service_samples(spec, network)}
        found = await self.cluster.items("services", network.namespace)
        if isinstance(found, Refused):
            return [found.finding(check) for check in (*wanted, quota.SERVICES)]
        user = self._user(operator)
        by_name, findings, existing, missing = {one["metadata"]["name"]: one for one in found}, [], [], []
        responses = await asyncio.gather(*(self.cluster.try_create(one, user) for one in wanted.values()))
        context = DryRunContext(user is not None)
        for (check, manifest), response in zip(wanted.items(), responses, strict=True):
            name = manifest["metadata"]["name"]
            if name in by_name:
                existing.append(by_name[name])
                finding = judge_existing_service(check, name, response, context)
            else:
                missing.append(manifest)
                finding = judge_dry_run(check, f"Service {name}", response, context)
            findings.append(judge_service(finding, name, by_name.get(name), network.name, spec, status))
        quotas = await self.cluster.items("resourcequotas", network.namespace)
        if isinstance(quotas, Refused):
            return [*findings, quotas.finding(quota.SERVICES)]
        reserved = self._reserved.setdefault(network.namespace, [])
        findings.append(quota.judge_services(quotas, wanted, existing, reserved, self.now))
        reserved += missing
        return findings

    async def _config_map(self, namespace: str, name: str) -> Object | Refused | None:
        given = self.manifest.of_kind("ConfigMap", namespace)
        return given.get(name) or await self.cluster.get("configmap", namespace, name)

    async def _members(self, network: NetworkRef, spec: CCFNetworkSpec, status: NetworkStatus) -> list[Finding]:
        config_maps = {
            name: await self._config_map(network.namespace, name) for name in sorted(needed_config_maps(spec))
        }
        started = status.service.certificate is not None
        files = members.judge_files(spec, config_maps, started=started)
        if not started:
            return [files, members.judge_initial_shares(spec), await members.judge_initial_votes(spec, config_maps)]
        try:
            people, consortium, source = await self.cluster.consortium(network.namespace, network.name, self.route)
        except Failure as failure:
            result = Result.FAILURE if failure.code is Exit.UNSAFE else Result.SKIPPED
            return [files, *(Finding(it, result, failure.why, failure.fix) for it in (members.SHARES, members.VOTES))]
        operator = status.operator_member.member_id if status.operator_member is not None else None
        votes = await members.judge_votes(spec, source, replace(consortium, operator=operator))
        return [files, members.judge_shares(people, consortium.recovery_threshold), votes]

    async def _processors(self, network: NetworkRef) -> Finding:
        try:
            join_policy = await self.cluster.join_policy(network.namespace, network.name, self.route)
        except Failure as failure:
            return Finding(confidential.PROCESSORS, Result.SKIPPED, failure.why, failure.fix)
        return confidential.judge_processors(join_policy)

    async def _recovery(self, spec: EffectiveSpec) -> list[Finding]:
        findings = recovery.judge_mode(spec.recovery) or recovery.judge_deleted_hosts(spec)
        if (wanted := spec.recovery.snapshot_before) is not None:
            classes = await self.cluster.items(f"volumesnapshotclasses.{labels.VOLUME_SNAPSHOT_GROUP}", "")
            findings.append(recovery.judge_snapshots(wanted, classes))
        return findings

    def _ledgers(self, network: NetworkRef, status: NetworkStatus, backups: ledgers.Backups | Refused) -> list[Finding]:
        commands, started = NetworkCommands(network.name, network.namespace), status.service.certificate is not None
        if isinstance(backups, Refused):
            return [backups.finding(ledgers.VERIFIED), backups.finding(ledgers.SCHEDULE)]
        if started:
            verified = ledgers.judge_verified(backups, status.service.first_key, self.now)
        else:
            message, fix = "The service does not exist yet.", "Run the check again after its first backup."
            verified = Finding(ledgers.VERIFIED, Result.SKIPPED, message, fix)
        return [verified, ledgers.judge_schedules(backups, commands)]

    async def _archive(self, network: NetworkRef) -> Archive | Refused | None:
        """Return the CCFArchive that would apply after the manifest. `manifest.archive` reports a rejected one."""
        if isinstance(stored := await self.cluster.items(ARCHIVES, network.namespace), Refused):
            return stored
        by_name = {one["metadata"]["name"]: one for one in stored}
        for name, raw in self.manifest.of_kind(labels.ARCHIVE_KIND, network.namespace).items():
            if not isinstance(applied := await self.cluster.try_apply(raw), Refused):
                by_name[name] = applied
        try:
            return archive_of(network.name, by_name.values())
        except Failure as failure:
            return Refused(failure.why)

    async def _backups(self, network: NetworkRef) -> ledgers.Backups | Refused:
        backups = await self.cluster.items(f"{labels.BACKUP_PLURAL}.{labels.GROUP}", network.namespace)
        schedules = await self.cluster.items(f"{labels.SCHEDULE_PLURAL}.{labels.GROUP}", network.namespace)
        if isinstance(backups, Refused):
            return backups
        if isinstance(schedules, Refused):
            return schedules

        def own(objects: Sequence[Object]) -> list[tuple[str, Object, Object]]:
            specs = (one for one in objects if isinstance(one.get("spec"), dict))
            mine = (one for one in specs if one["spec"].get("network") == network.name)
            return [(one["metadata"]["name"], one["spec"], one.get("status") or {}) for one in mine]

        statuses = {name: status for name, _, status in own(schedules)}
        planned = self.manifest.of_kind(labels.SCHEDULE_KIND, network.namespace).values()
        try:
            return ledgers.Backups(
                {
                    name: (read_spec(CCFBackupSpec, spec, name), read_status(CCFBackupStatus, status, name))
                    for name, spec, status in own(backups)
                },
                {
                    name: (
                        read_spec(CCFBackupScheduleSpec, spec, name),
                        read_status(CCFBackupScheduleStatus, statuses.get(name, {}), name),
                    )
                    for name, spec, _ in own([*schedules, *map(without_nulls, planned)])
                },
            )
        except Failure as failure:
            return Refused(failure.why)


def judge_policy(spec: CCFNetworkSpec, config_map: Object | Refused | None) -> tuple[Finding, PolicyInputs]:
    """Return the finding for the security policy, and the policy for the dry runs. A missing ConfigMap is None."""
    if isinstance(config_map, Refused):
        return config_map.finding(POLICY), PolicyInputs()
    policy = resolve_policy(spec, (checked_data(config_map) or {}) if config_map is not None else None)
    if policy.problem:
        return Finding(POLICY, Result.FAILURE, policy.problem, "Create or correct the security policy."), policy
    return Finding(POLICY, Result.PASS, f"The security policy has the host data {policy.given}."), policy
