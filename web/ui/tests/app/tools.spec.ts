// SPDX-License-Identifier: MIT
// Each tool of the lab in Chromium: by mouse, by keyboard alone, and by touch in the smallest window.
import type { Locator, Page } from "@playwright/test";
import { lessons } from "../../lab/lessons";
import { expect, expectAccessible, expectNoSidewaysScroll, test } from "../fixtures";
import { partsOf } from "./page";

const PREPARES_UNDER_WAY = "#play=synod&holdTimers=1&do=0:propose:1:tea&at=7000000";
const MARKUP = "<img src=x onerror=alert(1)>";

/** In this run, n3 is down while two values are chosen. */
const MISSED_SLOTS =
  "#play=log&do=600000000:crash:3,1200000000:propose:1:tea,1300000000:propose:1:coffee&at=1800000000";

async function lecture(page: Page, labUrl: string): Promise<void> {
  const { button, tool, node, status, slider } = partsOf(page);
  const { keyboard } = page;
  const row = page.locator('.log-grid [data-row="3"]');
  const captionHeight = async () => (await page.locator(".ring-captions text").first().boundingBox())?.height ?? 0;
  await page.goto(labUrl + MISSED_SLOTS);
  await expect(row).toContainText(/down.*missing.*missing/);
  await expect(page.locator(".ring-plate")).toHaveText("slot 3 chosen“coffee”");
  await expect(page.locator(".ring-timer")).toHaveCount(1);
  await expect(node(3).locator(".sign-tick")).toHaveCount(0);
  const usual = await captionHeight();
  await keyboard.press("f");
  await expect(page.locator(".page-header")).toBeHidden();
  await expect.poll(captionHeight).toBeGreaterThan(1.25 * usual);

  await page.locator(".fault-marks button").click();
  await expect(slider).toHaveValue("600000000");
  await keyboard.press("ArrowLeft");
  await expect(row).not.toContainText("down");
  await slider.press("End");
  await node(3).click();
  await tool("Restart").click();
  await expect(status).toHaveAttribute("data-state", "paused");
  await keyboard.press(" "); // Space plays, and does not press the clicked button, which is now "Crash"
  await expect(status).toHaveAttribute("data-state", "resting");
  await expect(row).toContainText(/tea.*coffee/);
  await keyboard.press("?");
  await expect(page.getByRole("dialog")).toContainText("Play or pause");
  await button("Close").click();
  await expect(page.getByRole("dialog")).toHaveCount(0);
  for (const _ of ["selection", "view"]) await keyboard.press("Escape");
  await expect(page.locator(".page-header")).toBeVisible();
}

test("the mouse uses each tool of messages, links, nodes and members @firefox", async ({ page, labUrl }) => {
  const { button, tool, node, message, link, rows, status, hurry, expectLastAction } = partsOf(page);
  const use = async (name: string, action: Record<string, unknown>) => {
    await tool(name).click();
    await expectLastAction(action);
    // The simulated time of the next action must not depend on the machine's speed.
    await expect(status).not.toHaveAttribute("data-state", "running");
  };
  await page.goto(labUrl + PREPARES_UNDER_WAY);
  await hurry();
  await message(1).hover();
  await expect(status).toContainText("while you point");
  await message(1).click();
  for (const name of ["Delay", "Hold", "Duplicate", "Drop"]) await use(name, { do: name.toLowerCase(), message: 1 });
  await expect(rows).toHaveCount(2);
  await rows.first().getByRole("button", { name: "Deliver" }).click();
  await expectLastAction({ do: "deliver", message: 2 });
  await expect(status).toContainText("tea");
  await expect(status).not.toHaveAttribute("data-state", "running");

  await link("2-3").click();
  await use("Cut n3 → n2", { do: "cut", from: 3, to: 2 });
  await use("Cut both ways", { do: "cut", from: 2, to: 3 });
  await use("Mend n2 → n3", { do: "mend", from: 2, to: 3 });
  await use("Mend all links", { do: "mend", from: 3, to: 2 });
  await node(2).click();
  await use("Isolate", { do: "cut" });
  await use("Reconnect", { do: "mend" });
  await button("Undo").click();
  await expect(tool("Reconnect")).toBeVisible();
  const faults = { Freeze: "freeze", Thaw: "thaw", "Stall disk": "stall", "Release disk": "unstall", Crash: "crash" };
  for (const [name, action] of Object.entries(faults)) await use(name, { do: action, node: 2 });

  await page.goto(`${labUrl}#play=log&nodes=4&founders=3&at=2000000000`);
  const story = [
    [4, "Add member", "add"],
    [2, "Wipe disk", "wipe"],
    [2, "Restart", "restart"],
    [2, "Replace member", "replace"],
    [4, "Remove member", "remove"],
    [1, "Read", "read"],
  ] as const;
  for (const [id, name, action] of story) {
    await node(id).click();
    await use(name, { do: action, node: id });
  }
  await expectAccessible(page);
  await test.step("a lecture", () => lecture(page, labUrl));
});

test("the keyboard alone proposes markup, which stays text, and never loses the focus", async ({ page, labUrl }) => {
  const { button, tool, node, rows, status, slider, expectLastAction } = partsOf(page);
  const { keyboard } = page;
  const press = async (target: Locator, key = "Enter") => {
    const element = await target.elementHandle();
    for (let tabs = 0; tabs < 60 && !(await element?.evaluate((each) => each.matches(":focus"))); tabs++)
      await keyboard.press("Tab");
    await expect(target).toBeFocused();
    await keyboard.press(key);
  };
  await page.goto(`${labUrl}#play=synod&holdTimers=1&holdMessages=1`);
  await press(page.getByLabel("Speed"), "End");
  await press(node(1));
  await keyboard.press("t");
  await press(page.getByLabel("Your own value"), "Home");
  await keyboard.insertText("é".repeat(17));
  await keyboard.press("Enter");
  await expect(status.getByRole("alert")).toContainText("this one has 34");
  await keyboard.press("Control+a");
  await keyboard.type(`${MARKUP}\n`);
  await expect(rows).toHaveCount(2);
  await expect(status).toHaveAttribute("data-state", "held");
  expect(await page.locator(".stage-ring").ariaSnapshot(), "captions repeat the names").not.toContain("- text:");
  await press(tool("Time out"));
  await expectLastAction({ do: "timeout" });
  await keyboard.press("u");
  await expectLastAction({ do: "propose", value: MARKUP });
  await keyboard.press("m");
  await press(rows.first().getByRole("button", { name: "Drop" }));
  await expect(page.locator("#messages")).toBeFocused();
  for (const type of ["prepare", "promise", "accept ", "accepted"]) {
    await expect(rows.first()).toContainText(type);
    await expect(status).toHaveAttribute("data-state", "held");
    await press(button("Deliver all"));
  }
  await expect(status).toContainText(MARKUP);

  await press(page.getByRole("tab", { name: "Diagram" }));
  for (const name of ["Roles", "Story", "Actions"]) {
    await keyboard.press("ArrowRight");
    await expect(page.getByRole("tabpanel", { name })).toContainText(MARKUP.slice(0, 6), { useInnerText: true });
    await expect(page.locator("img")).toHaveCount(0);
  }
  await press(page.locator(".action-list button").first());
  await expect(slider).toHaveValue("0");
  await keyboard.press(".");
  await expect(rows).toHaveCount(2);
  await keyboard.press(",");
  await expect(rows).toHaveCount(0);
  await slider.press("End");
  await expect(status).toContainText(MARKUP);
});

test.describe("on a phone", () => {
  test.use({
    viewport: { width: 320, height: 568 },
    hasTouch: true,
    colorScheme: "dark",
    contextOptions: { reducedMotion: "reduce" },
  });

  test("goal, ring and tools share the screen, and taps work", async ({ page, labUrl }) => {
    const { button, tool, node, message, link, status, slider, expectLastAction } = partsOf(page);
    await page.goto(labUrl);
    await expectNoSidewaysScroll(page);
    await page.getByRole("link", { name: "Start the first lesson" }).tap();
    await expect(page.getByRole("heading", { level: 1 })).toHaveText(lessons[0]?.title() ?? "");
    await button("Go to the cluster").tap();
    await node(1).tap();
    for (const part of [
      page.locator(".stage-goal"),
      page.locator(".stage-ring"),
      tool("Propose tea"),
      button("Play"),
    ]) {
      await expect(part).toBeInViewport({ ratio: 0.98 });
    }
    await expectNoSidewaysScroll(page);
    await expectAccessible(page);

    await page.goto(labUrl + PREPARES_UNDER_WAY);
    const place = await message(2).getAttribute("transform");
    expect(place).toContain("translate");
    await button("Step back").tap();
    await expect(slider).not.toHaveValue("7000000");
    expect(await message(2).getAttribute("transform"), "a message rests with reduced motion").toBe(place);
    await message(2).tap();
    await tool("Drop").tap();
    await expectLastAction({ do: "drop", message: 2 });
    await link("2-3").tap();
    await tool("Cut both ways").tap();
    await expectLastAction({ do: "cut" });
    await node(1).tap();
    await tool("Propose coffee").tap();
    await expect(status.getByRole("alert")).toContainText("still proposing");
    await expectNoSidewaysScroll(page);
  });
});
