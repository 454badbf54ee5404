using System.Text;
using Google.Protobuf.Reflection;
using Kv.Actors.Metrics;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
using Kv.Actors.ZooKeeperTree.Wire;
using Kv.Gateway.Config;
using Kv.Gateway.Consul;
using Kv.Gateway.Http;
using Kv.Gateway.Json;
using Kv.Gateway.Undo;
using Kv.Gateway.V2;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Kv.Gateway.Tests.Auth;

/// <summary>Tries every route of every listener without a credential, as a deleted user, as another tenant, and from foreign pages.</summary>
/// <remarks>The routes come from the tables that dispatch requests. A route without a row in <see cref="AccessTable"/> fails the test.</remarks>
public sealed class AccessTableTests
{
    private static readonly Caller _anonymous = new(User: null), _deleted = new(AccessHost.Deleted), _otherTenant = new("b");

    /// <summary>A browser can add root's certificate by itself, so the pages have root's credential.</summary>
    private static readonly Caller _foreignPage = new("root", "https://other.example"), _reboundPage = new("root", "http://other.example", "other.example");

    /// <summary>Only gRPC calls depend on the server, so each proof is tried with one of them, and gRPC with both.</summary>
    public static IEnumerable<TheoryDataRow<Section, Proof, string>> Cases =>
        from section in AccessTable.Listeners.Values.SelectMany(static sections => sections)
        from proof in Enum.GetValues<Proof>()
        from server in (string[])["built-in", "aspnetcore"]
        where section == Section.Grpc || (server == "aspnetcore") == (proof == Proof.Jwt)
        select new TheoryDataRow<Section, Proof, string>(section, proof, server);

    [Fact]
    public async Task Every_listener_and_protocol_is_in_the_table()
    {
        var flags = EtcdFlags.All.Select(static flag => flag.Name).Where(static name => name.StartsWith("listen-", StringComparison.Ordinal));
        Assert.Equal(flags.Order(), AccessTable.Listeners.Keys.Order());

        await using var host = await AccessHost.StartAsync(Proof.Token, "built-in");
        await using var protocols = ProtocolsOf(host);
        var all = typeof(IProtocol).Assembly.GetTypes().Where(static type => type.IsClass && type.IsAssignableTo(typeof(IProtocol)));
        Assert.Equal([typeof(DisabledV2Protocol)], all.Except(protocols.All.Select(static protocol => protocol.GetType())));
        Assert.Equal(
            [host.Url.Metrics.Port, host.Url.Consul.Port, host.Url.ZooKeeper.Port],
            protocols.Listeners.SelectMany(static listener => listener.Urls).Select(static url => url.Port));
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task No_route_gives_data_or_takes_a_change_without_a_credential_that_allows_it(Section section, Proof proof, string server)
    {
        await using var host = await AccessHost.StartAsync(proof, server);
        await using var protocols = ProtocolsOf(host);
        var probes = ProbesOf(section, host, protocols).ToList();
        Assert.NotEmpty(probes);
        var faults = new List<string>();
        var planted = host.DescribeState();
        foreach (var probe in probes)
        {
            foreach (var caller in CallersOf(probe))
            {
                var answer = await probe.SendAsync(caller);
                Note(probe, caller, answer, FaultOf(probe, caller, answer));
                var state = host.DescribeState();
                Note(probe, caller, answer, state == planted ? null : "has changed the store");
                planted = state;
            }
        }

        // The control: the same requests work, so none was refused for being malformed.
        await ControlAsync(probes.Where(static probe => probe.Row.Allowed != Allowed.Nobody));
        if (probes.Where(static probe => probe.Row.Allowed == Allowed.Nobody).ToList() is [_, ..] closed)
        {
            await host.DisableAuthAsync();
            await ControlAsync(closed);
        }

        Assert.True(faults.Count == 0, string.Join('\n', faults));

        async Task ControlAsync(IEnumerable<Probe> permitted)
        {
            foreach (var probe in permitted)
            {
                var answer = await probe.SendAsync(Caller.Root);
                Note(probe, Caller.Root, answer, IsServed(probe, answer) ? null : "is not served");
                Note(probe, Caller.Root, answer, probe.Row.Shows && !HasMarker(answer, request: "") ? "gets no marker" : null);
            }
        }

        void Note(Probe probe, Caller caller, Answer answer, string? fault)
        {
            if (fault is not null)
            {
                faults.Add($"{probe.Request}: {caller} {fault}: {answer.Verdict} {answer.Text[..Math.Min(answer.Text.Length, 300)]}");
            }
        }
    }

    private static IEnumerable<Caller> CallersOf(Probe probe) => probe.Listener switch
    {
        null => [_anonymous, _deleted, _otherTenant],
        { Scheme: "https" } => [_anonymous, _deleted, _otherTenant, _foreignPage],
        _ => [_anonymous, _deleted, _otherTenant, _foreignPage, _reboundPage],
    };

    /// <summary>Returns what is wrong with an answer; null if nothing is.</summary>
    private static string? FaultOf(Probe probe, Caller caller, Answer answer)
    {
        if (HasMarker(answer, probe.Row.Request))
        {
            return "gets a marker";
        }

        if (caller.Origin is not null)
        {
            var flag = caller.Host is null ? "--cors" : "--host-whitelist";
            return answer.Verdict == Verdict.Refused && answer.Text.Contains(flag, StringComparison.Ordinal) ? null : $"is not told about {flag}";
        }

        if (caller == _anonymous && probe.NeedsCertificate)
        {
            return answer.Verdict == Verdict.Closed ? null : "needs no certificate";
        }

        if (caller == _deleted && probe.Row.Allowed == Allowed.Anyone)
        {
            return null;                                       // a route may refuse a credential that it does not need
        }

        if (probe.Row.Allowed == Allowed.Anyone || (probe.Row.Allowed == Allowed.Users && caller == _otherTenant))
        {
            return IsServed(probe, answer) ? null : "is not served";
        }

        var isToldMissing = caller == _otherTenant && probe.Row.Missing is { } missing && answer.Text.Contains(missing, StringComparison.Ordinal);
        return answer.Verdict == Verdict.Refused || isToldMissing ? null : "is not refused";
    }

    private static bool IsServed(Probe probe, Answer answer) =>
        answer.Verdict == Verdict.Served
        || (answer.Verdict == Verdict.Failed && probe.Row.Error is { } error && answer.Text.Contains(error, StringComparison.Ordinal));

    /// <summary>Looks for the markers, also in base64. An error may repeat a marker that is in its request.</summary>
    private static bool HasMarker(Answer answer, string request) => ((string[])[AccessHost.KeyMarker, AccessHost.ValueMarker])
        .Where(marker => answer.Verdict == Verdict.Served || !request.Contains(marker, StringComparison.Ordinal))
        .SelectMany(static marker => Enumerable.Range(0, 3).Select(skipped => Base64Of(marker[skipped..])).Append(marker))
        .Any(form => answer.Text.Contains(form, StringComparison.Ordinal));

    /// <summary>Encodes the whole groups of three bytes, whose characters do not depend on the following bytes.</summary>
    private static string Base64Of(string text) => Convert.ToBase64String(Encoding.ASCII.GetBytes(text[..(text.Length / 3 * 3)]));

    /// <summary>Creates the member's protocols a second time, for their tables.</summary>
    private static ProtocolList ProtocolsOf(AccessHost host) => new(new ProtocolContext(
        host.Options, () => host.Node, new NodeMetrics(new MetricsRegistry()), NullLoggerFactory.Instance, NullLogger.Instance, CancellationToken.None)
    {
        HasOwnListeners = true,
    });

    private static IEnumerable<Probe> ProbesOf(Section section, AccessHost host, ProtocolList protocols) => section switch
    {
        Section.Grpc => GrpcProbes(host, protocols),
        Section.Json => JsonProbes(host, host.Url.PlainHttp, "/v3/"),
        Section.JsonBeta => JsonProbes(host, host.Url.PlainHttp, "/v3beta/"),
        Section.WebUiCalls => JsonProbes(host, host.Url.Http, "/ui/v3/"),
        Section.WebUiUndo => WebUiUndoProbes(host, protocols),
        Section.Pages => HttpProbes(host, host.Url.Http, Classify(PathsOf(protocols.Routes), AccessTable.Pages)),
        Section.Metrics => HttpProbes(
            host, host.Url.Metrics, Classify(PathsOf(protocols.All.OfType<StatusProtocol>().Single().MonitoringRoutes), AccessTable.Monitoring)),
        Section.Peer => HttpProbes(host, host.Url.Peer, Classify(PeerPages.Routes.Select(static route => route.Path), AccessTable.Peer)),
        Section.Streams => StreamProbes(host),
        Section.Consul => ConsulProbes(host, protocols),
        Section.Dns => DnsProbes(host),
        Section.ZooKeeper => ZooKeeperProbes(host),
        Section.Words => WordProbes(host),
        _ => throw new ArgumentOutOfRangeException(nameof(section)),
    };

    /// <summary>Returns the rows, after it has checked that they cover exactly the product's routes.</summary>
    private static AccessRow[] Classify(IEnumerable<string> routes, AccessRow[] rows)
    {
        var (served, classified) = (routes.ToList(), rows.Select(static row => row.Route).ToList());
        Assert.True(!served.Except(classified).Any(), $"Add a row to {nameof(AccessTable)} for: {string.Join(", ", served.Except(classified))}");
        Assert.Empty(classified.Except(served));
        return rows;
    }

    private static IEnumerable<string> PathsOf(IEnumerable<HttpRoute> routes) => routes.Select(static route => route.Path);

    private static string PathOf(MethodDescriptor method) => $"/{method.Service.FullName}/{method.Name}";

    private static IEnumerable<Probe> GrpcProbes(AccessHost host, ProtocolList protocols)
    {
        ServiceDescriptor[] reflection = [global::Grpc.Reflection.V1.ServerReflection.Descriptor, global::Grpc.Reflection.V1Alpha.ServerReflection.Descriptor];
        var methods = EtcdProtocol.Descriptors().Concat(reflection).SelectMany(static service => service.Methods).ToDictionary(PathOf);
        return Classify(protocols.Etcd.Server.Paths, AccessTable.Methods).Select(row =>
            new Probe(row, $"{row.Route} {row.Request}", host.Url.Grpc, caller => host.Client.GrpcAsync(caller, methods[row.Route], host.Fill(row.Request))));
    }

    private static IEnumerable<Probe> JsonProbes(AccessHost host, Uri listener, string root) =>
        from row in AccessTable.Methods
        from route in JsonRoutes.Of(EtcdProtocol.Descriptors())
        where PathOf(route.Value) == row.Route
        let request = $"POST {root}{route.Key[JsonRoutes.Root.Length..]} {row.Request}"
        select new Probe(row, request, listener, caller => host.Client.HttpAsync(caller, listener, host.Fill(request), route.Value.IsServerStreaming));

    private static IEnumerable<Probe> WebUiUndoProbes(AccessHost host, ProtocolList protocols)
    {
        var undo = Classify(PathsOf(protocols.All.OfType<UndoProtocol>().Single().Calls), AccessTable.Undo)
            .Select(static row => row with { Request = row.Request.Replace(" /v3/", " /ui/v3/", StringComparison.Ordinal) });
        return HttpProbes(host, host.Url.Http, undo);
    }

    private static IEnumerable<Probe> HttpProbes(AccessHost host, Uri listener, IEnumerable<AccessRow> rows) =>
        from row in rows
        let request = row.Request.Length > 0 ? row.Request : $"GET {row.Route}"
        let url = row.Route is "/v3/**" or "/v3beta/**" ? host.Url.PlainHttp : listener
        select new Probe(row, request, url, caller => host.Client.HttpAsync(caller, url, host.Fill(request)));

    private static IEnumerable<Probe> StreamProbes(AccessHost host) =>
        from row in Classify(Enum.GetNames<PeerStreamKind>(), AccessTable.Streams)
        select new Probe(row, row.Route, host.Url.Peer, caller => host.Client.StreamAsync(caller, Enum.Parse<PeerStreamKind>(row.Route)));

    private static IEnumerable<Probe> ConsulProbes(AccessHost host, ProtocolList protocols)
    {
        var routes = protocols.All.OfType<ConsulProtocol>().Single().ApiRoutes.ToDictionary(static route => route.Path);
        var rows =
            from row in Classify(routes.Keys, AccessTable.Consul)
            from method in routes[row.Route].Methods
            let rest = method == "PUT" ? row.Request : row.Request.Split(' ')[0]
            select row with { Request = $"{method} {row.Route}{rest}" };
        return HttpProbes(host, host.Url.Consul, rows);
    }

    private static IEnumerable<Probe> DnsProbes(AccessHost host) =>
        from row in AccessTable.Dns
        from usesTcp in (bool[])[false, true]
        select new Probe(row, row.Request, Listener: null, _ => host.Client.DnsAsync(row.Request, usesTcp));

    /// <summary>The connection refuses an op code that <see cref="OpCode"/> does not have.</summary>
    private static IEnumerable<Probe> ZooKeeperProbes(AccessHost host) =>
        from row in Classify(Enum.GetNames<OpCode>(), AccessTable.OpCodes)
        select new Probe(row, row.Route, Listener: null, caller => host.Client.ZooKeeperAsync(caller, row.Route, row.Request))
        {
            NeedsCertificate = host.Proof == Proof.Certificate,
        };

    private static IEnumerable<Probe> WordProbes(AccessHost host) =>
        from row in Classify(ZooKeeperSettings.KnownWords, AccessTable.Words)
        let allowed = host.Proof == Proof.Certificate || row.Allowed == Allowed.Anyone ? row.Allowed : Allowed.Nobody
        select new Probe(row with { Allowed = allowed }, row.Route, Listener: null, caller => host.Client.WordAsync(caller, row.Route))
        {
            NeedsCertificate = host.Proof == Proof.Certificate,
        };

    /// <summary>One request that each caller makes.</summary>
    /// <param name="Listener">Null unless it speaks HTTP.</param>
    private sealed record Probe(AccessRow Row, string Request, Uri? Listener, Func<Caller, Task<Answer>> SendAsync)
    {
        public bool NeedsCertificate { get; init; } = Listener?.Scheme == Uri.UriSchemeHttps;
    }
}
