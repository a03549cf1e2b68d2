"""The controller watches Kubernetes objects and reconciles them: it observes, decides, writes the status and acts."""
