using System.IO.Pipelines;
using Kv.Testing.Scheduling;
using Xunit;
using Xunit.Sdk;

namespace Kv.Testing.Tests.Scheduling;

public sealed class ResultDeliveryTests : IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(50);     // less than its own limit
    private readonly string _responseFile = Path.GetTempFileName();
    private readonly Pipe _input = new();

    public void Dispose() => File.Delete(_responseFile);

    [Fact]
    public async Task A_run_ends_when_the_host_has_confirmed_its_results()
    {
        var delivery = await StartAsync("-automated", "-run", "abc");
        var stop = delivery.StopAsync().AsTask();
        Assert.False(stop.IsCompleted);

        await _input.Writer.WriteAsync(new byte[] { 3 });
        await stop.WaitAsync(_patience);
    }

    [Fact]
    public async Task A_run_ends_when_the_host_has_exited()
    {
        var delivery = await StartAsync("-automated");
        var stop = delivery.StopAsync().AsTask();
        Assert.False(stop.IsCompleted);

        await _input.Writer.CompleteAsync();
        await stop.WaitAsync(_patience);
    }

    [Theory]
    [InlineData("-automated", "-list", "discovery")]
    [InlineData("-class", "Example")]
    public async Task Discovery_and_runs_from_the_command_line_do_not_wait(params string[] options)
    {
        var delivery = await StartAsync(options);
        Assert.True(delivery.StopAsync().AsTask().IsCompletedSuccessfully);
    }

    private async Task<ResultDelivery> StartAsync(params string[] options)
    {
        await File.WriteAllLinesAsync(_responseFile, options);
        var delivery = new ResultDelivery(["Tests.dll", "@@", _responseFile], () => _input.Reader.AsStream());
        await delivery.StartAsync(NullMessageSink.Instance);
        return delivery;
    }
}
