-- A component works only while those that it needs work, so it is less available than any of them. A second disk helps
-- against the failure of a disk. It does not help against the power supply that both disks share: the store can never
-- be more available than that.
-- Keywords: single point of failure
scenario "the availability of a component that depends on others"
chapter "dependability"

local out = lockstep("plan depends -", [[
shop   99.99%  needs store power
store          needs 1 of disk1 disk2
disk1  99%     needs power
disk2  99%     needs power
power  99.9%
]])
out:says "99.880021 %" -- 0.9999 * 0.999 * (1 - 0.01 * 0.01)
out:says "Single points of failure of shop: shop, power"
