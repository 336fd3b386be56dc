/** Instances of the service `web`, and the instances that the real Consul returns for each filter. */
export const FILTERED = {
  a: { tags: ['V2', 'eu'], attrs: { team: 'shop', 'rack-id': '7' } },
  b: { tags: ['v2'], attrs: { team: 'ads' } },
  c: { tags: [], attrs: {} },
}

export const FILTERS = [
  ['Service.Service == "web"', 'a b c'],
  ['Service.ID!=a', 'b c'],
  ['"v2" in Service.Tags', 'b'],
  ['"v" in Service.Tags', ''],
  ['Service.Tags contains `eu`', 'a'],
  ['Service.Tags not contains eu', 'b c'],
  ['team not in Service.Meta', 'c'],
  ['constructor in Service.Meta', ''],
  ['Service.Meta.team == "sh\\u006fp"', 'a'],
  ['Service.Meta.team != "shop"', 'b c'],
  ['Service.Meta.team == ""', ''],
  ['"ho" in Service.Meta.team', 'a'],
  ['"ho" not in Service.Meta.team', 'b c'],
  ['Service.Meta["rack-id"] == 7', 'a'],
  ['Node.Meta.zone == "x"', ''],
  ['Service.ID == c or Service.ID == a and eu in Service.Tags', 'a c'],
  ['(Service.ID == c or Service.ID == a) and eu in Service.Tags', 'a'],
  ['not Service.ID == a and team in Service.Meta', 'b'],
  ['Service.Tags == "eu"', 'error'],
  ['Service.Colour == "red"', 'error'],
  ['Service.ID = a', 'error'],
  ['Service.ID == "a', 'error'],
  ['Service.ID == a and', 'error'],
  ['(Service.ID == a', 'error'],
  ['Service.ID == a b', 'error'],
]
