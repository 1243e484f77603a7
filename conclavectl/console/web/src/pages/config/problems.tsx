import type { ConfigProblem } from "../../api/types";
import { plural } from "../../text/format";
import { Notice } from "../../ui/status";
import { Text } from "../../ui/text";

function List({ label, problems }: { label: string; problems: ConfigProblem[] }) {
  return (
    <ul class="problems" aria-label={label}>
      {problems.map(({ name, line, message }) => (
        <li key={`${name} ${line} ${message}`}>
          {name && (
            <strong>
              <Text value={line === null ? `${name}: ` : `${name}, line ${line}: `} />
            </strong>
          )}
          <Text value={message} multiline />
        </li>
      ))}
    </ul>
  );
}

export function Warnings({ warnings }: { warnings: ConfigProblem[] }) {
  if (warnings.length === 0) return null;
  return (
    <Notice tone="warning" title={plural(warnings.length, "warning")}>
      <List label="Warnings" problems={warnings} />
    </Notice>
  );
}

export function Problems({ problems, hint }: { problems: ConfigProblem[]; hint?: string }) {
  if (problems.length === 0) return null;
  return (
    <Notice tone="bad" title={`${plural(problems.length, "problem")} must be fixed before publishing`}>
      <List label="Problems" problems={problems} />
      {hint && <p class="muted">{hint}</p>}
    </Notice>
  );
}
