// The version in package.json. The library cannot read that file, which is not in its users' bundles.

export const RELEASE = "0.10.0";
