using Microsoft.Extensions.Hosting;

namespace Kv.Aspire.Hosting;

/// <summary>Removes a server's data when the application and its server have stopped.</summary>
/// <param name="path">The folder.</param>
internal sealed class TemporaryData(string path) : IHostedLifecycleService
{
    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken)
    {
        try
        {
            Directory.Delete(path, recursive: true);
        }
        catch (IOException)
        {
            // The server is still writing. The remaining files stay in the system's temporary folder.
        }

        return Task.CompletedTask;
    }
}
