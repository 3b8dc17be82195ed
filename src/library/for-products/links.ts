// For a product that has connections of its own between replicas, with their certificates.

export { worded } from "../faults/sentence.js";
export { SecureLinks } from "../node/network/secure-links.js";
