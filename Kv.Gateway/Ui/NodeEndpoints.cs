using System.Globalization;
using System.Text;
using System.Text.Json;
using Grpc.Core;
using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Gateway.Ui;

/// <summary>
/// The web UI's endpoints for the <see cref="INodeTree"/>. They read this member's local state.
/// The user must be allowed to read all of the tree's keys; the ACLs of nodes do not apply.
/// </summary>
internal sealed class NodeEndpoints(UiSetup setup, UiScans scans)
{
    private const int MaxListedEphemerals = 10;

    /// <summary>Serves a node. Its data is left out if the parameter <c>known</c> is still its mzxid, so that polling is cheap.</summary>
    public Task NodeAsync(HttpContext http) => ReadAsync(http, (root, query) =>
    {
        var path = PathOf(query);
        var node = setup.Tree.FindNode(root, path) ?? throw new RpcException(new Status(StatusCode.NotFound, "there is no such node"));
        return UiResponse.WriteAsync(http, json =>
        {
            WriteSummary(json, node);
            WriteStat(json, node.Stat);
            json.WriteString("owner", node.Owner.IsNone ? null : node.Owner.ToString());
            json.WriteNumber("ttlMs", node.TtlMilliseconds);
            json.WriteObjects("acl", node.Acl, entry =>
            {
                json.WriteString("scheme", entry.Scheme);
                json.WriteString("id", entry.Id);
                json.WriteStrings("permissions", entry.Permissions);
            });
            if (query.Text("known") != Hex(node.Stat.Mzxid))
            {
                json.WriteBase64String("data", setup.Tree.ReadData(root, path).Span);
            }
        });
    });

    /// <summary>Lists the children of a node; none if it does not exist. Only the records on the page are read.</summary>
    public Task ChildrenAsync(HttpContext http) => ReadAsync(http, async (root, query) =>
    {
        var (path, list) = (PathOf(query), ListQuery.Read(query));
        var count = setup.Tree.FindNode(root, path)?.Stat.NumChildren ?? 0;
        var all = count == 0 ? [] : setup.Tree.ChildNames(root, path);
        var names = list.Text is null ? all.Take((int)Math.Min(count, (long)list.Offset + list.Limit)) : all;      // only a search has to count
        var page = await scans.RunAsync(
            isTimeUp => list.Select(names, name => list.Matches(name.Span), static name => name, isTimeUp), http).ConfigureAwait(false);
        var counted = list.Text is null && page.IsComplete ? page with { Total = count } : page;
        await UiResponse.WriteAsync(http, json => counted.WriteTo(json, name =>
        {
            var child = $"{path.TrimEnd('/')}/{Encoding.UTF8.GetString(name.Span)}";
            json.WriteKey(name.Span);
            WriteSummary(json, setup.Tree.FindNode(root, child) ?? throw new InvalidDataException("the name of a child is not valid"));
        })).ConfigureAwait(false);
    });

    /// <summary>Lists the sessions with their first ephemeral nodes; those that match the search come first.</summary>
    public Task SessionsAsync(HttpContext http) => ReadAsync(http, async (root, query) =>
    {
        var list = ListQuery.Read(query);
        var page = await scans.RunAsync(
            isTimeUp => list.Select(setup.Tree.ListSessions(root), IsMatch, RowOf, isTimeUp), http).ConfigureAwait(false);
        await UiResponse.WriteAsync(http, json => page.WriteTo(json, session =>
        {
            json.WriteString("id", session.Id.ToString());
            json.WriteNumber("timeoutMs", session.TimeoutMilliseconds);
            json.WriteNumber("ephemeralCount", session.EphemeralCount);
            json.WriteObjects("ephemerals", session.Ephemerals, path => json.WriteKey(Encoding.UTF8.GetBytes(path)));
        })).ConfigureAwait(false);

        bool IsMatch(TreeSessionInfo session) => list.MatchesText($"0x{session.Id}") || session.Ephemerals.Any(list.MatchesText);

        TreeSessionInfo RowOf(TreeSessionInfo session)
        {
            var sorted = session.Ephemerals.Where(list.MatchesText).Concat(session.Ephemerals.Where(path => !list.MatchesText(path)));
            return session with { Ephemerals = [.. sorted.Take(MaxListedEphemerals)] };
        }
    });

    /// <summary>Checks the user's permission and that the tree exists, then answers.</summary>
    private async Task ReadAsync(HttpContext http, Func<StoreRoot, UiQuery, Task> answer)
    {
        var view = (await UiUser.FindAsync(http, setup).ConfigureAwait(false)).View();
        var keys = KeyRange.Prefix(setup.Tree.Prefix);
        if (!view.Access.CanRead(keys.Key, keys.End))
        {
            throw new RpcException(new Status(StatusCode.PermissionDenied, $"you need the permission to read all keys under {setup.Tree.Prefix}"));
        }

        if (!setup.Tree.Exists(view.Root))
        {
            throw new RpcException(new Status(StatusCode.NotFound, "the store has no tree; the first client session creates it"));
        }

        try
        {
            await answer(view.Root, new UiQuery(http.Request.Query)).ConfigureAwait(false);
        }
        catch (InvalidDataException damaged)
        {
            throw new RpcException(new Status(StatusCode.DataLoss, $"the tree is damaged: {damaged.Message}"));
        }
    }

    private static string PathOf(UiQuery query) => query.Text("path") is ['/', ..] path ? path : throw UiQuery.Invalid("path", "must begin with /");

    private static string Hex(long number) => number.ToString("x", CultureInfo.InvariantCulture);

    private static void WriteSummary(Utf8JsonWriter json, NodeInfo node)
    {
        json.WriteString("kind", node.Kind);
        json.WriteNumber("dataLength", (long?)node.DataLength);
        json.WriteNumber("numChildren", node.Stat.NumChildren);
        json.WriteNumber("mtime", node.Stat.Mtime);
    }

    private static void WriteStat(Utf8JsonWriter json, NodeStat stat)
    {
        json.WriteString("czxid", Hex(stat.Czxid));
        json.WriteString("mzxid", Hex(stat.Mzxid));
        json.WriteString("pzxid", Hex(stat.Pzxid));
        json.WriteNumber("ctime", stat.Ctime);
        json.WriteNumber("version", stat.Version);
        json.WriteNumber("cversion", stat.Cversion);
        json.WriteNumber("aversion", stat.Aversion);
    }
}
