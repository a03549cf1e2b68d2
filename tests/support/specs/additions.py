"""A spec that uses every kind of addition to a node."""

TOKEN = {"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": "credentials", "key": "token"}}}
AGENT = {
    "name": "agent",
    "image": f"registry.example/agent@sha256:{'c' * 64}",
    "command": ["/agent"],
    "env": [TOKEN, {"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
    "ports": [{"name": "agent", "containerPort": 9100}],
    "resources": {"requests": {"cpu": 1}, "limits": {"ephemeral-storage": "1Gi"}},
    "volumeMounts": [{"name": "keys", "mountPath": "/config"}, {"name": "scratch", "mountPath": "/tmp"}],
}
DEBUG = {"name": "debug", "port": 9000, "endorsement": {"authority": "Node"}, "acceptedEndpoints": ["/node/.*"]}
PODS = {
    "sidecars": [AGENT],
    "volumes": [
        {"name": "roots", "configMap": {"name": "roots"}},
        {"name": "keys", "secret": {"secretName": "keys"}},
        {"name": "scratch", "emptyDir": {}},
    ],
    "volumeMounts": [{"name": "roots", "mountPath": "/etc/app/ca.pem", "subPath": "ca.pem", "readOnly": True}],
}
ADDITIONS = {"env": [TOKEN], "pods": PODS, "extraInterfaces": [DEBUG], "nodeData": {"site": {"rack_id": 4}}}
