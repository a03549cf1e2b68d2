image:
  # The operator's image. The same image runs the `stage` init container in the pods of every network, so the nodes'
  # machines must be able to pull it too.
  repository: registry.example/ccf-operator
  # Default: the chart's appVersion.
  tag: ""
  # sha256:…, in place of the tag.
  digest: ""
  # When machines pull it.
  pullPolicy: IfNotPresent

# In place of the chart's name in the names of objects.
nameOverride: ""
# In place of the whole of those names.
fullnameOverride: ""

# Names of Secrets for pulling the operator's image, in the release's namespace.
imagePullSecrets: []

# How many operators run. With 2, one of them stands by on another machine, and goes on within some 8 seconds of the
# other's end; with 1, Kubernetes notices after 40 seconds that a machine is lost, and starts another 10 seconds later.
replicas: 1

# Among how many operators networks are split, each with so many `replicas`: for those who outgrow one. Which operator has
# a network follows from the network's namespace and name.
shards: 1

# Namespaces in which CCFNetworks are looked after. Empty: all. With names, the operator gets its rights in those
# namespaces only (besides reading Nodes, PersistentVolumes and Namespaces). A finalizer on its RoleBindings there keeps
# them while something in the namespace needs them; the operator takes it off, and so does the uninstall guard.
watchNamespaces: []

# Secrets with the key of a member in whose name the operator may propose (spec.governance.operatorMember), as a list
# of {namespace: bank-ns, secret: bank-operator}. The operator gets the right to read just these; it reads no other.
operatorMembers: []

# Whether the operator may delete VolumeSnapshots, which the retention of a CCFBackupSchedule to volumeSnapshot needs.
# It deletes those of its own backups only, but Kubernetes cannot limit the right to them.
pruneVolumeSnapshots: false

# The cluster's DNS domain: part of the addresses that CCF nodes publish. Networks keep the one they were made with.
clusterDomain: cluster.local

# How much the operator logs.
logLevel: info
# One JSON object a line, or lines for people.
logFormat: json

# Send a trace of each pass and of each recovery to this collector (OpenTelemetry's protocol over HTTP, for example
# http://collector.monitoring:4318). Empty: none are made.
tracesEndpoint: ""

networkPolicies:
  # Make a NetworkPolicy for each network: only its own pods reach what nodes say to each other, and only the operator
  # reaches the nodes' operator interface, which asks nobody who they are. Clients: spec.networkPolicy of the network.
  # It needs a pod network that enforces policies; any other ignores them. Switched off, those made are removed.
  enabled: true

metrics:
  # More labels of the PodMonitor, the ServiceMonitor and the PrometheusRule, by which a Prometheus Operator selects them.
  labels: {}
  podMonitor:
    # Have a Prometheus Operator scrape the operator's metrics. It brings the kind PodMonitor.
    enabled: false
    # Time between two scrapes.
    interval: 30s
  serviceMonitor:
    # The same by a ServiceMonitor, with a Service for it, in place of the PodMonitor: with both all is scraped twice.
    enabled: false
    # Time between two scrapes.
    interval: 30s
  prometheusRule:
    # Install the alerts. Each has a section of its name in docs/how-to/monitor.md.
    enabled: false
    # Where your people read that page: each alert links to its section there. Empty: its path in the repository.
    runbookUrl: ""
  dashboard:
    # Install a Grafana dashboard, as a ConfigMap.
    enabled: false
    # Labels by which Grafana finds it; these are what the sidecar of Grafana's own chart looks for.
    labels: {grafana_dashboard: "1"}

crd:
  # Install and upgrade the CustomResourceDefinition. It is kept on uninstall in any case.
  install: true

uninstallGuard:
  # Refuse `helm uninstall` while CCFNetworks exist. `helm uninstall --no-hooks` goes past it; RoleBindings that then stay
  # in watched namespaces go with `kubectl patch rolebinding NAME --type merge -p '{"metadata":{"finalizers":null}}'`.
  enabled: true

serviceAccount:
  # Default: the release's full name.
  name: ""
  # For example to give it an identity of the cloud.
  annotations: {}

# What the operator's container asks for and may use. Memory grows with the number of networks.
resources:
  requests:
    cpu: 50m
    memory: 128Mi
  limits:
    memory: 512Mi

# Where the operator's pod runs.
nodeSelector: {}
# Taints of machines that it may run on all the same.
tolerations: []
# Where it runs, in finer words. Replicas prefer different machines, unless this has a podAntiAffinity of its own.
affinity: {}
# Its priority: whoever loses machines wants the operator among the first that run again.
priorityClassName: ""
# More annotations of its pod.
podAnnotations: {}
# More labels of its pod.
podLabels: {}

# More environment variables of the operator's container (Kubernetes EnvVar objects).
extraEnv: []
