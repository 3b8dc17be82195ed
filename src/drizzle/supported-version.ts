// The versions of Drizzle ORM whose interface for drivers `synod/drizzle` implements.

export function checkDrizzleVersion(version: string): void {
  if (version.startsWith("0.45.")) return;
  throw new Error(
    `synod/drizzle supports drizzle-orm 0.45, but ${version} is installed: run "npm install drizzle-orm@0.45", ` +
      "or use synod/sqlite, which reads the migrations of drizzle-kit 1.0 too",
  );
}
