/** Tests that only a page's content scrolls, and that the charts' labels fit. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { clusterOfFile } from '../support/cluster.ts'

const cluster = clusterOfFile({ members: 1 })

/** By how many pixels the window itself scrolls down, and the window or the content sideways. */
function overflowOf(page: Page): Promise<number[]> {
  return page.evaluate(`{
    const [window, main] = [document.documentElement, document.querySelector('main')]
    ;[window.scrollHeight - window.clientHeight, ...[window, main].map((box) => box.scrollWidth - box.clientWidth)]
  }`)
}

test.each([1280, 360])('no page scrolls the navigation away at a width of %i pixels', async (width) => {
  const page = await openConsole(cluster().urls[0], '', { width })
  await page.locator('.plot canvas').last().waitFor()
  expect(await overflowOf(page)).toEqual([0, 0, 0])
  for (const name of ['Keys', 'Services', 'Rollouts', 'Live', 'Users']) {
    await goTo(page, name)
    // As the text for screen readers in a long page.
    await page.evaluate(`{
      const text = document.querySelector('main').appendChild(document.createElement('span'))
      Object.assign(text.style, { position: 'absolute', top: '3000px', height: '1px', width: '1px' })
    }`)
    expect(await overflowOf(page), name).toEqual([0, 0, 0])
  }
})

test('a time label at the end of a chart is drawn in full', async () => {
  const page = await openConsole(cluster().urls[0], '#/live')
  // The last sample is on the hour, so it gets a label.
  await page.route('**/muster/v1/cluster*', async (route) => {
    const json = await (await route.fetch()).json()
    json.members[0].figures = { fromMs: Date.UTC(2027, 0, 1), everyMs: 5000, values: { reads: [1] } }
    await route.fulfill({ json })
  })
  await page.evaluate(`{
    window.margins = []
    const { fillText } = CanvasRenderingContext2D.prototype
    CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
      if (text.includes(':')) margins.push(this.canvas.width - x - this.measureText(text).width / 2)
      fillText.call(this, text, x, y)
    }
  }`)
  await goTo(page, 'Cluster')
  const smallestMargin = () => page.evaluate<number>('Math.min(...margins)')
  await expect.poll(smallestMargin).toBeLessThan(20)
  expect(await smallestMargin()).toBeGreaterThanOrEqual(0)
  await page.unrouteAll({ behavior: 'ignoreErrors' })
})
