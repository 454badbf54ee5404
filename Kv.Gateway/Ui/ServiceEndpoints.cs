using System.Text.Json;
using Kv.Actors.State;

namespace Kv.Gateway.Ui;

/// <summary>The web UI's endpoints for services. They read this member's local state, and show the instances that Consul's API shows to the user.</summary>
internal sealed class ServiceEndpoints(UiSetup setup, UiScans scans)
{
    private const int MaxTags = 8, MaxChecks = 10;

    private readonly SharedIndex<SortedDictionary<string, List<InstanceInfo>>> _index = new(setup, root => IndexOf(setup.Inventory, root));

    /// <summary>Frees the index if it is no longer used.</summary>
    public void DropIfIdle() => _index.DropIfIdle();

    /// <summary>Lists services, with the number of instances of each status.</summary>
    public async Task ServicesAsync(HttpContext http)
    {
        var (query, onlyFailing) = ReadQuery(http);
        var view = (await UiUser.FindAsync(http, setup).ConfigureAwait(false)).View();
        var visible = (await _index.GetAsync().ConfigureAwait(false)).Values.Select(all => all.FindAll(instance => setup.Inventory.CanSee(view, instance)));
        var page = await scans.RunAsync(isTimeUp => query.Select(visible, IsMatch, static row => row, isTimeUp), http).ConfigureAwait(false);
        await UiResponse.WriteAsync(http, json => page.WriteTo(json, instances =>
        {
            json.WriteText("name", instances[^1].Service);     // invalid records come first, and have the name in lower case
            json.WriteNumber("instances", instances.Count);
            foreach (var status in InstanceInfo.Statuses)
            {
                json.WriteNumber(status, instances.Count(instance => instance.Status == status));
            }

            WriteTags(json, instances.SelectMany(static instance => instance.Tags));
        })).ConfigureAwait(false);

        bool IsMatch(List<InstanceInfo> instances) => instances.Exists(instance => !onlyFailing || instance.Status != InstanceInfo.Passing)
            && (query.MatchesText(instances[^1].Service) || instances.SelectMany(static instance => instance.Tags).Any(query.MatchesText));
    }

    /// <summary>Lists the instances of a service with their checks.</summary>
    public async Task InstancesAsync(HttpContext http)
    {
        var (query, onlyFailing) = ReadQuery(http);
        var name = new UiQuery(http.Request.Query).Text("service") ?? throw UiQuery.Invalid("service", "is missing");
        var view = (await UiUser.FindAsync(http, setup).ConfigureAwait(false)).View();
        var all = (await _index.GetAsync().ConfigureAwait(false)).GetValueOrDefault(name) ?? [];
        var page = await scans.RunAsync(isTimeUp => query.Select(all, IsMatch, static row => row, isTimeUp), http).ConfigureAwait(false);
        await UiResponse.WriteAsync(http, json => page.WriteTo(json, instance => Write(json, instance))).ConfigureAwait(false);

        bool IsMatch(InstanceInfo instance) => (!onlyFailing || instance.Status != InstanceInfo.Passing) && setup.Inventory.CanSee(view, instance)
            && (instance.Status == InstanceInfo.Invalid
                ? query.Matches(instance.Key)
                : query.MatchesText(instance.Id) || query.MatchesText(instance.Node) || query.MatchesText($"{instance.Address}:{instance.Port}")
                    || instance.Tags.Any(query.MatchesText));
    }

    /// <summary>Groups the instances by service, ignoring the case of names as Consul does.</summary>
    private static SortedDictionary<string, List<InstanceInfo>> IndexOf(IInventory inventory, StoreRoot root)
    {
        var services = new SortedDictionary<string, List<InstanceInfo>>(StringComparer.OrdinalIgnoreCase);
        foreach (var service in inventory.ListInstances(root).GroupBy(static instance => instance.Service, StringComparer.OrdinalIgnoreCase))
        {
            services[service.Key] = [.. service];
        }

        return services;
    }

    private static (ListQuery Query, bool OnlyFailing) ReadQuery(HttpContext http)
    {
        var query = new UiQuery(http.Request.Query);
        return (ListQuery.Read(query), query.Number("failing", 0, 0, 1) == 1);
    }

    private static void WriteTags(Utf8JsonWriter json, IEnumerable<string> tags)
    {
        var first = tags.Distinct().Take(MaxTags + 1).ToList();
        json.WriteStrings("tags", first.Take(MaxTags).Select(static tag => ListJson.Shorten(tag)));
        json.WriteBoolean("moreTags", first.Count > MaxTags);
    }

    private static void Write(Utf8JsonWriter json, InstanceInfo instance)
    {
        json.WriteText("id", instance.Id);
        json.WriteText("node", instance.Node);
        json.WriteText("address", instance.Address);
        json.WriteNumber("port", instance.Port);
        json.WriteString("status", instance.Status);
        WriteTags(json, instance.Tags);
        var checks = instance.Checks.OrderBy(static check => (check.Status == InstanceInfo.Passing, check.IsOfNode)).ToList();
        json.WriteNumber("checkCount", checks.Count);
        json.WriteObjects("checks", checks.Take(MaxChecks), check =>
        {
            json.WriteText("id", check.Id);
            json.WriteText("name", check.Name);
            json.WriteText("type", check.Type);
            json.WriteText("status", check.Status);
            json.WriteBoolean("ofNode", check.IsOfNode);
            json.WriteString("output", CheckOutput.Redact(check.Output));
        });
        if (instance.Status == InstanceInfo.Invalid)
        {
            json.WriteStartObject("record");
            json.WriteKey(instance.Key);
            json.WriteEndObject();
        }
    }
}
