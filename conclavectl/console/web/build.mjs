// Writes the flat directory dist/, which conclavectl embeds.
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { build } from "esbuild";

function licenseOf(directory) {
  const { name, version, license } = JSON.parse(readFileSync(`${directory}/package.json`, "utf8"));
  const file = readdirSync(directory).find((entry) => /^licen[cs]e/i.test(entry));
  // The Unlicense is a public domain dedication, which requires no notice.
  if (!file && license !== "Unlicense") throw new Error(`${name} is bundled but has no license file`);
  const text = file ? readFileSync(`${directory}/${file}`, "utf8").trim() : "Dedicated to the public domain.";
  return `${name} ${version} (${license})\n\n${text}\n`;
}

rmSync("dist", { recursive: true, force: true });
mkdirSync("dist");
const { metafile } = await build({
  entryPoints: [
    { in: "src/main.tsx", out: "app" },
    { in: "src/styles/app.css", out: "app" },
  ],
  outdir: "dist",
  bundle: true,
  minify: true,
  target: ["chrome111", "firefox115", "safari16.4"],
  legalComments: "none",
  metafile: true,
  logLevel: "warning",
});
for (const file of ["index.html", "icon.svg"]) copyFileSync(`src/${file}`, `dist/${file}`);

const packages = Object.keys(metafile.inputs).flatMap((path) => path.match(/.*node_modules\/(?:@[^/]+\/)?[^/]+/) ?? []);
const licenses = [...new Set(packages)].sort().map(licenseOf);
const heading = "The Conclave console includes the following packages.\n";
writeFileSync("dist/licenses.txt", [heading, ...licenses].join(`\n${"=".repeat(80)}\n`));
