import { render } from "preact";
import { App } from "./shell/app";
import { warnAboutDraftsOnUnload } from "./state/drafts";
import { followLinksInPlace } from "./state/location";

followLinksInPlace();
warnAboutDraftsOnUnload();
render(<App />, document.body);
