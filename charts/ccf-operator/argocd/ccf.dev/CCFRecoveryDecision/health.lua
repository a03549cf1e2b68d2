-- Argo CD health check for CCFRecoveryDecision (ccf.dev). To install it, see docs/operate/gitops.md.
-- For the meaning of each result, see docs/reference/conditions.md.
local status = obj.status or {}
if status.state == nil then
  return { status = "Progressing", message = "The operator has not processed this decision yet." }
end
return {
  status = status.state == "Applied" and "Healthy" or "Degraded",
  message = status.state .. ": " .. (status.message or ""),
}
