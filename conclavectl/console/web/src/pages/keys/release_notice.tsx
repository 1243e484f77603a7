import type { EncodedKey } from "../../api/types";
import { usePoll } from "../../api/use_poll";
import { links } from "../../state/location";
import { keyText } from "../../text/visible";
import { Notice } from "../../ui/status";
import { Text } from "../../ui/text";

/** Points out that a key belongs to config releases. Shows nothing to a user who may not list them. */
export function ReleaseNotice({ name }: { name: EncodedKey }) {
  const { data } = usePoll("/api/configs", {});
  const config = data?.configs.find(({ prefix, live }) => live && keyText(name).startsWith(prefix));
  if (!config) return null;
  return (
    <Notice tone="info" title="This key is part of a config release">
      <p>
        A change here takes effect at once, without validation or history, and shows as drift. To publish it safely,
        edit{" "}
        <a href={links.config(config.prefix)}>
          <Text value={config.prefix} />
        </a>{" "}
        under Config.
      </p>
    </Notice>
  );
}
