using Kv.Load.Servers;
using Kv.Load.Workloads;

namespace Kv.Load.Beside;

/// <summary>Scheduled backups of a store with a million keys.</summary>
/// <param name="folder">The backup directory.</param>
internal sealed class Backups(string folder) : SideWork
{
    /// <inheritdoc/>
    public override string[] Flags => [$"--backup-dir={folder}", "--backup-interval=20s", "--backup-keep=0"];

    /// <inheritdoc/>
    public override bool IsOn => Directory.EnumerateFiles(folder, "*.part").Any();

    /// <inheritdoc/>
    public override Task PrepareAsync(Target server) => KvWorkloads.FillAsync(server, "big/", 1_000_000);

    /// <inheritdoc/>
    public override Task BeginAsync(Target server) => UntilAsync(isOn: true);

    /// <inheritdoc/>
    public override Task EndAsync() => UntilAsync(isOn: false);

    private async Task UntilAsync(bool isOn)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(5));
        while (IsOn != isOn)
        {
            await Task.Delay(10, patience.Token);
        }
    }
}
