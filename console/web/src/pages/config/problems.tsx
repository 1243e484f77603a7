import type { ConfigProblem } from "../../api/types";
import { plural } from "../../text/format";
import { Notice } from "../../ui/status";
import { Text } from "../../ui/text";

export function Problems({ problems }: { problems: ConfigProblem[] }) {
  if (problems.length === 0) return null;
  return (
    <Notice tone="bad" title={`${plural(problems.length, "problem")} must be fixed before publishing`}>
      <ul class="problems" aria-label="Problems">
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
    </Notice>
  );
}
