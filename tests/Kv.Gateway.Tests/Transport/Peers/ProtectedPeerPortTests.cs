using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Akka.Configuration;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
using Kv.Gateway.Http;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Peers;
using Kv.Persistence.Io;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using static Kv.Gateway.Tests.Peers.ProtectedCluster;

namespace Kv.Gateway.Tests.Peers;

/// <summary>Tests the streams and pages of a cluster with authentication against processes that claim to be members.</summary>
public sealed class ProtectedPeerPortTests : IAsyncDisposable
{
    private readonly PeerCluster _cluster = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    /// <summary>A network without a key, like that of release 0.5.0.</summary>
    private readonly PeerNetwork _stranger = new(
        KvSettings.Read(ConfigurationFactory.ParseString("kv.peer.listen-urls = []").WithFallback(ReferenceConfig.Load())),
        new ListenSockets(false, false), TextResponses.NotFound, NullLogger.Instance, TimeProvider.System);

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _stranger.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task The_id_of_a_member_opens_no_stream()
    {
        await _cluster.ProtectAsync();
        var head = HeadFromC();
        await _cluster.StopAsync("c");

        foreach (var kind in Enum.GetValues<PeerStreamKind>().Except([PeerStreamKind.Akka]))
        {
            var call = _stranger.ConnectAsync(_cluster.UrlOf("a"), head with { Kind = kind }, CancellationToken.None);
            Assert.Contains(PeerTransport.NoCredential, (await Assert.ThrowsAsync<IOException>(() => call)).Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_stream_ends_unless_its_caller_signs_with_the_key_that_it_has_named()
    {
        await _cluster.ProtectAsync();
        var head = HeadFromC();
        await _cluster.StopAsync("c");
        using var named = PeerKey.TryRead(PhysicalDisk.Instance, _cluster.PathOf("c"))!;
        using var other = PeerKey.Create();

        Assert.False(await StaysOpenAsync(head, named, signing: other, _cluster.UrlOf("a")));
        Assert.True(await StaysOpenAsync(head, named, signing: named, _cluster.UrlOf("a")));
    }

    [Fact]
    public async Task A_stream_for_member_lists_carries_no_other_message()
    {
        await _cluster.ProtectAsync();
        var (victim, head) = (_cluster["a"], HeadFromC());
        var removed = new PeerMessage.Removed { Cluster = head.Cluster, From = head.From, To = head.To, Lineage = victim.Status.Lineage.Tag };

        // The refusal of the question shows that the member has handled the message before it.
        var answer = await AskAsync(new PeerMessage.MemberListRequest([_cluster.UrlOf("d")], Number: 7), before: removed);

        Assert.True(answer.NeedsCredential);
        Assert.Contains("update this member", answer.Wait, StringComparison.Ordinal);
        Assert.Empty(answer.Members);
        Assert.Equal(default, answer.Lineage);
        await _cluster.HasNewWriteAsync(victim);
        Assert.False(victim.Ended.IsCompleted);
    }

    [Fact]
    public async Task A_member_without_its_key_gets_no_data_until_it_has_the_root_password()
    {
        await _cluster.ProtectAsync();
        var id = _cluster["c"].Status.Self;
        await _cluster.StopAsync("c");
        File.Delete(DataLayout.PathOf(_cluster.PathOf("c"), DataLayout.Key));
        var revision = await _cluster.WriteAsync();

        var keyless = await _cluster.StartAsync("c");
        var transport = Assert.IsType<PeerTransport>(_cluster["a"].Setup.Transport);
        Assert.Contains(PeerGuard.WrongListener, await transport.TestCallAsync(_cluster.UrlOf("c"), id), StringComparison.Ordinal);
        await _cluster.HasNewWriteAsync(_cluster["b"]);
        Assert.True(keyless.PublishedState.Current.Kv.CurrentRevision < revision);

        await _cluster.StopAsync("c");
        await _cluster.HasNewWriteAsync(await PublishAsync(await _cluster.StartWithPasswordAsync("c", Password)));
        await _cluster.StopAsync("c");
        await _cluster.HasNewWriteAsync(await _cluster.StartAsync("c"));
    }

    [Fact]
    public async Task A_stream_from_before_authentication_ends_with_it()
    {
        await _cluster.ServeAsync("a", "b", "c");
        var head = HeadFromC() with { From = new NodeId(99) };
        await using var stream = await _stranger.ConnectAsync(_cluster.UrlOf("a"), head, CancellationToken.None);
        var ping = new PeerMessage.Pong(default);

        await _cluster.EnableAuthenticationAsync();

        // A stream that keeps sending does not end for its silence.
        var queue = new PeerSendQueue(1 << 20, 4096);
        var writer = new PeerStreamWriter(stream, queue, new Lock());
        var reading = stream.CopyToAsync(Stream.Null);
        await Eventually.HoldsAsync(() =>
        {
            if (!writer.IsWriting && queue.TryAdd(ping))
            {
                writer.Flush();
            }

            return reading.IsCompleted;
        });
    }

    [Fact]
    public async Task Only_members_open_streams_of_the_Akka_cluster()
    {
        await _cluster.ProtectAsync("--akka-cluster");
        var head = new PeerStreamHead(PeerStreamKind.Akka, default, default, default);
        await Eventually.HoldsAsync(() => _cluster["a"].AkkaCluster.Report()?.Nodes.Count(static node => node.State == "up") == 3);

        var refusal = await Assert.ThrowsAsync<IOException>(() => _stranger.ConnectAsync(_cluster.UrlOf("a"), head, CancellationToken.None));

        Assert.Contains("has no peer certificate and no member's key", refusal.Message, StringComparison.Ordinal);
        var member = Assert.IsType<PeerTransport>(_cluster["b"].Setup.Transport);
        await using var stream = await member.ConnectAsync(_cluster.UrlOf("a"), PeerStreamKind.Akka, default, CancellationToken.None);
    }

    [Fact]
    public async Task Pages_with_data_need_an_administrator()
    {
        await _cluster.ProtectAsync();
        await _cluster.AddUserAsync("alice", "hers");

        foreach (var (path, isPublic) in PeerPages.Routes)
        {
            Assert.Equal((path, !isPublic), (path, await IsRefusedAsync(path, login: null)));
            Assert.Equal((path, !isPublic), (path, await IsRefusedAsync(path, "alice:hers")));
            Assert.Equal((path, !isPublic), (path, await IsRefusedAsync(path, "root:a guess")));
            Assert.False(await IsRefusedAsync(path, $"root:{Password}"), path);
        }

        Assert.Empty(await _http.GetStringAsync(_cluster.UrlOf("a") + KeySurvey.Path));
    }

    [Fact]
    public async Task A_member_is_protected_before_it_has_applied_its_log()
    {
        await _cluster.ProtectAsync();
        var keys = _cluster["a"].PublishedState.Current.Members.All.Select(static member => member.Key).ToList();
        await _cluster.StopAsync("a");

        var view = new PeerViews(PhysicalDisk.Instance, _cluster.PathOf("a"), isProtectedBySettings: false).Of(member: null);

        Assert.True(view.IsProtected);
        Assert.Equal(keys, view.Members.All.Select(static member => member.Key));
    }

    private PeerStreamHead HeadFromC()
    {
        var status = _cluster["a"].Status;
        return new PeerStreamHead(PeerStreamKind.Prompt, status.Cluster, _cluster["c"].Status.Self, status.Self)
        {
            Incarnation = ulong.MaxValue,
            Lineage = status.Lineage.Id,
            LineageBasis = status.Lineage.Basis,
        };
    }

    private async Task<bool> IsRefusedAsync(string path, string? login)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, _cluster.UrlOf("a") + path);
        request.Headers.Authorization = login is null ? null : new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        using var response = await _http.SendAsync(request);
        return response.StatusCode == HttpStatusCode.Unauthorized;
    }

    /// <summary>An accepted stream gets a keep-alive within seconds.</summary>
    private async Task<bool> StaysOpenAsync(PeerStreamHead head, PeerKey named, PeerKey signing, string url)
    {
        HttpResponseMessage? response = null;
        KeyHandshake? handshake = null;
        await Eventually.HoldsAsync(async () =>                // the member first has to notice that the real one has stopped
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, url + PeerApplication.PathOf(head.Kind));
            PeerApplication.Write(request.Headers, head);
            handshake = KeyHandshake.Begin(request, named, url);
            response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
            return response.StatusCode == HttpStatusCode.SwitchingProtocols;
        });
        await using var stream = await response!.Content.ReadAsStreamAsync();
        await handshake!.ProveAsync(stream, response, signing, CancellationToken.None);
        return await stream.ReadAsync(new byte[1]).AsTask().WaitAsync(Eventually.Limit) == 1;
    }

    /// <summary>Sends two messages without naming a member, and reads the answer from a reversed stream.</summary>
    private async Task<PeerMessage.MemberListResponse> AskAsync(PeerMessage.MemberListRequest question, PeerMessage before)
    {
        var anonymous = new PeerStreamHead(PeerStreamKind.Prompt, default, default, default);
        await using var stream = await _stranger.ConnectAsync(_cluster.UrlOf("a"), anonymous, CancellationToken.None);
        var queue = new PeerSendQueue(1 << 20, 4096);
        var writer = new PeerStreamWriter(stream, queue, new Lock());
        var back = anonymous with { Kind = PeerStreamKind.ReversedPrompt, Incarnation = question.Number };
        var answer = ReadOnlyMemory<byte>.Empty;
        await Eventually.HoldsAsync(async () =>
        {
            await using var reversed = await _stranger.ConnectAsync(_cluster.UrlOf("a"), back, CancellationToken.None);
            queue.TryAdd(before);
            queue.TryAdd(question);
            writer.Flush();
            answer = await new PeerFrameReader(reversed, 4096, 1 << 16, shares: false).ReadAsync(CancellationToken.None);
            return !answer.IsEmpty;
        });
        return Assert.IsType<PeerMessage.MemberListResponse>(PeerWire.Decode(answer));
    }
}
