using System.Collections.Concurrent;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Testing.Tests.Processes;

/// <summary>
/// Tests that no port is returned twice. Otherwise a member may fail to listen while another member answers on its port.
/// </summary>
public sealed class FreePortsTests
{
    [Fact]
    public void No_port_is_given_out_twice()
    {
        var ports = Enumerable.Range(0, 2000).Select(static _ => FreePorts.Next()).ToArray();
        Assert.Equal(ports.Length, ports.Distinct().Count());
    }

    /// <summary>A test that uses consecutive ports must not find another test's server on one of them.</summary>
    [Fact]
    public void No_port_of_a_reserved_block_is_returned_again()
    {
        var ports = new ConcurrentBag<int>();
        Parallel.For(0, 200, i =>
        {
            var (first, count) = (FreePorts.Next(1 + i % 22), 1 + i % 22);
            foreach (var port in Enumerable.Range(first, count))
            {
                ports.Add(port);
            }
        });
        Assert.Equal(ports.Count, ports.Distinct().Count());
    }
}
