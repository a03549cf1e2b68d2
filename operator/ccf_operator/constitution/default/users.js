// Adds, changes and removes the application's users.

const userCertificates = table("users.certs", TEXT_VALUES);

function storeUserData(id, user_data) {
  if (user_data === undefined) table("users.info").delete(id);
  else table("users.info").set(id, { user_data });
}

defineAction("set_user", {
  args: { cert: certificate, user_data: optional(object) },
  apply({ cert, user_data }) {
    const id = ccf.pemToId(cert);
    userCertificates.set(id, cert);
    storeUserData(id, user_data);
  },
});

defineAction("set_user_data", {
  args: { user_id: identifier, user_data: optional(object) },
  apply({ user_id: id, user_data }) {
    userCertificates.existing(id);
    storeUserData(id, user_data);
  },
});

defineAction("remove_user", {
  args: { user_id: identifier },
  apply({ user_id: id }) {
    userCertificates.revoke(id);
    storeUserData(id, undefined);
  },
});
