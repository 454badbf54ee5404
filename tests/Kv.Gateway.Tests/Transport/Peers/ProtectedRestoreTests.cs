using System.Security.Cryptography;
using Kv.Actors.Node;
using Kv.Actors.Remoting;
using Kv.Gateway.Peers;
using Kv.Gateway.Tests.Commands;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Peers.ProtectedCluster;

namespace Kv.Gateway.Tests.Peers;

/// <summary>Tests who takes the place of member c after a and b have restored a cluster with authentication.</summary>
public sealed class ProtectedRestoreTests : IAsyncLifetime
{
    private readonly PeerCluster _cluster = new();

    private string Backup => _cluster.PathOf("saved.db");

    public async ValueTask InitializeAsync()
    {
        await _cluster.ProtectAsync();
        await using (var snapshot = await _cluster["a"].OpenSnapshotAsync(CancellationToken.None))
        await using (var file = File.Create(Backup))
        {
            await snapshot.CopyToAsync(file);
        }

        await File.AppendAllBytesAsync(Backup, SHA256.HashData(await File.ReadAllBytesAsync(Backup)));
        await _cluster.StopAsync("a", "b", "c");
        Directory.Delete(_cluster.PathOf("c"), recursive: true);
        await Task.WhenAll(RestoreAsync("a"), RestoreAsync("b"));
        await _cluster.ServeAsync("a", "b");
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task An_empty_process_at_its_url_gets_data_only_with_the_root_password()
    {
        var empty = await _cluster.StartAsync("c", "--initial-cluster-state=existing");

        var transport = Assert.IsType<PeerTransport>(_cluster["a"].Setup.Transport);
        await Eventually.ReturnsAsync(
            () => transport.TestCallAsync(_cluster.UrlOf("c"), empty.Status.Self),
            error => error?.Contains(PeerGuard.WrongListener, StringComparison.Ordinal) == true || HasData(empty));
        await _cluster.HasNewWriteAsync(_cluster["b"]);
        Assert.False(HasData(empty));

        await _cluster.StopAsync("c");
        await _cluster.HasNewWriteAsync(await PublishAsync(await _cluster.StartWithPasswordAsync("c", Password)));
    }

    [Fact]
    public async Task A_member_that_restores_later_joins_even_after_a_change_of_the_password()
    {
        await _cluster.ChangeRootPasswordAsync("newer");

        await RestoreAsync("c");

        await _cluster.HasNewWriteAsync(await PublishAsync(await _cluster.StartAsync("c")));
    }

    [Fact]
    public async Task A_late_member_that_has_the_backup_joins_without_restoring_it()
    {
        var late = await _cluster.StartAsync("c", $"--restore-from={Backup}", "--initial-cluster-state=existing");

        await _cluster.HasNewWriteAsync(await PublishAsync(late));
    }

    private static bool HasData(KvNode node) => node.PublishedState.Current.Kv.Stats.Keys > 0;

    private async Task RestoreAsync(string name)
    {
        var run = await CommandRun.OfAsync(["recover", .. _cluster.FlagsOf(name), $"--restore-from={Backup}", "--yes"]);
        Assert.True(run.ExitCode == 0, run.Output);
    }
}
