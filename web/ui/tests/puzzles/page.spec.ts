// SPDX-License-Identifier: MIT
// A puzzle in a small window, from its hints to its lines of C.
import english from "../../words/en/puzzles.json" with { type: "json" };
import { partsOf } from "../app/page";
import { expect, expectAccessible, expectNoSidewaysScroll, test } from "../fixtures";

test.use({ viewport: { width: 320, height: 568 } });

test("only the right answer reveals the changed lines", async ({ page, labUrl }) => {
  const { button, hurry } = partsOf(page);
  await page.goto(`${labUrl}#puzzle=puzzle-1`);
  for (let count = 0; count < 3; count++) await button("Hint").click();
  await expect(page.getByText("2. Deliver prepare from n3 to n2.")).toBeVisible();
  await hurry();
  await button("Show me").click();
  await button("Next").click();
  await button(english["2.rule"]).click();
  await expect(page.getByText(english["2.kept"])).toBeVisible();
  await expect(page.getByRole("deletion")).toHaveCount(0);
  await button(english["1.rule"]).click();
  await expect(page.getByRole("deletion")).toContainText("ballot_compare(message->voted, synod->best) > 0");
  await expectNoSidewaysScroll(page);
  await expectAccessible(page);
});
