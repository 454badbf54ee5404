using Xunit.Sdk;
using Xunit.v3;

namespace Kv.Testing.Scheduling;

/// <summary>Keeps a test process alive until the test host of <c>dotnet test</c> has read its results.</summary>
/// <remarks>
/// xUnit's adapter reports "Test process crashed with exit code 0" if the process exits while the last message that the host has read is a minute old. That
/// happens on a busy machine after a long test or a long wait for a <see cref="TestSlot"/>. Once the host has read the last result, it writes a byte to the
/// process's standard input.
/// </remarks>
/// <param name="arguments">The command line of the test process.</param>
/// <param name="openInput">Opens its standard input.</param>
internal sealed class ResultDelivery(string[] arguments, Func<Stream> openInput) : ITestPipelineStartup
{
    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(1);

    private bool _reportsToHost;

    /// <summary>Creates the instance for this process.</summary>
    public ResultDelivery()
        : this(Environment.GetCommandLineArgs(), Console.OpenStandardInput)
    {
    }

    /// <inheritdoc/>
    public async ValueTask StartAsync(IMessageSink diagnosticMessageSink)
    {
        if (arguments is [.., "@@", var responseFile])
        {
            var options = await File.ReadAllLinesAsync(responseFile);
            _reportsToHost = options.Contains("-automated") && !options.Contains("-list");     // the host does not confirm a list of tests
        }
    }

    /// <inheritdoc/>
    public async ValueTask StopAsync()
    {
        if (_reportsToHost)
        {
            var confirmation = Task.Run(() => openInput().ReadByte());
            await Task.WhenAny(confirmation, Task.Delay(_limit));
        }
    }
}
